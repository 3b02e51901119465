import { connect, type Socket } from 'node:net';

/** A minimal HTTP client: one connection, one request at a time. */
export class Line {
  isOver = false;
  readonly #socket: Socket;
  #read = '';
  #settle: (() => void) | undefined;

  constructor(port: number) {
    this.#socket = connect({ port, host: '127.0.0.1', noDelay: true });
    this.#socket.setEncoding('latin1');
    this.#socket.on('data', (text: string) => {
      this.#read += text;
      if (isWhole(this.#read)) this.#settle?.();
    });
    const over = (): void => {
      this.isOver = true;
      this.#settle?.();
    };
    this.#socket.once('end', over);
    this.#socket.once('error', over);
    this.#socket.once('close', over);
  }

  async ask(text: string): Promise<string> {
    this.#read = '';
    this.#socket.write(text);
    await new Promise<void>((resolve) => {
      this.#settle = resolve;
    });
    if (/^connection: close/im.test(this.#read) || this.#read.startsWith('HTTP/1.0')) {
      this.isOver = true;
      this.#socket.destroy();
    }
    return this.#read;
  }

  close(): void {
    this.#socket.destroy();
  }
}

/** Without Content-Length, the response ends when the connection closes. */
function isWhole(text: string): boolean {
  const head = text.indexOf('\r\n\r\n');
  if (head < 0) return false;
  const length = /^content-length: (\d+)/im.exec(text.slice(0, head))?.[1];
  return length !== undefined && text.length >= head + 4 + Number(length);
}
