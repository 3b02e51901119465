kornak:
  routing:
    haproxy:
      socket: /tmp/haproxy.sock
