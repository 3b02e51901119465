// Usage: limited-disk BACKING_FILE CONTROL_FILE MOUNT_POINT
// Shows the backing file at the mount point through FUSE, and answers one request at a time within the limits of the control file.
#define FUSE_USE_VERSION 34
#include <err.h>
#include <errno.h>
#include <fuse3/fuse_lowlevel.h>
#include <math.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

#define PAGE 4096
// An idle disk saves up this much time, so requests below the limit do not wait.
#define BURST_SECONDS 0.05
// Shorter waits are carried over, because a sleep is too imprecise for them.
#define SHORTEST_SLEEP_SECONDS 0.002

// The control file. limited-disk.ts has the same layout.
static volatile struct {
  double bytes_per_second, iops, boot, read_bytes, first_read_bytes, written_bytes;
} *control;

static int backing;
static struct stat attributes;
// For each page, the last boot in which it was read or written.
static uint16_t *used_in_boot;

// Returns how many of the bytes are used for the first time in this boot.
static size_t mark_used(off_t offset, size_t size) {
  size_t fresh = 0;
  uint16_t boot = control->boot;
  off_t end = offset + size;
  for (off_t page = offset / PAGE; page * PAGE < end && page * PAGE < attributes.st_size; page++) {
    if (used_in_boot[page] != boot) fresh += PAGE;
    used_in_boot[page] = boot;
  }
  return fresh;
}

// A token bucket that holds seconds of the disk's time.
static void charge(size_t bytes) {
  static double credit, refilled;
  double speed = control->bytes_per_second;
  if (bytes == 0 || speed == 0) return;
  struct timespec clock;
  clock_gettime(CLOCK_MONOTONIC, &clock);
  double seconds = clock.tv_sec + clock.tv_nsec * 1e-9;
  credit = fmin(credit + seconds - refilled, BURST_SECONDS) - fmax(bytes / speed, 1 / control->iops);
  refilled = seconds;
  if (-credit > SHORTEST_SLEEP_SECONDS) usleep(-credit * 1e6);
}

static void on_getattr(fuse_req_t request, fuse_ino_t inode, struct fuse_file_info *file) {
  fuse_reply_attr(request, &attributes, 3600);
}

static void on_open(fuse_req_t request, fuse_ino_t inode, struct fuse_file_info *file) {
  file->direct_io = 1;
  fuse_reply_open(request, file);
}

// Only a page's first read is charged. This computer may evict pages that a machine with its own memory would keep.
static void on_read(fuse_req_t request, fuse_ino_t inode, size_t size, off_t offset, struct fuse_file_info *file) {
  size_t fresh = mark_used(offset, size);
  charge(fresh);
  control->read_bytes += size;
  control->first_read_bytes += fresh;
  struct fuse_bufvec source = FUSE_BUFVEC_INIT(size);
  source.buf[0].flags = FUSE_BUF_IS_FD | FUSE_BUF_FD_SEEK;
  source.buf[0].fd = backing;
  source.buf[0].pos = offset;
  fuse_reply_data(request, &source, 0);
}

static void on_write(fuse_req_t request, fuse_ino_t inode, const char *data, size_t size, off_t offset,
                     struct fuse_file_info *file) {
  mark_used(offset, size);
  charge(size);
  control->written_bytes += size;
  ssize_t written = pwrite(backing, data, size, offset);
  if (written < 0) fuse_reply_err(request, errno);
  else fuse_reply_write(request, written);
}

int main(int argc, char **argv) {
  if (argc != 4) errx(2, "usage: limited-disk BACKING_FILE CONTROL_FILE MOUNT_POINT");
  backing = open(argv[1], O_RDWR);
  if (backing < 0 || fstat(backing, &attributes) < 0) err(1, "cannot open %s", argv[1]);
  control = mmap(NULL, sizeof *control, PROT_READ | PROT_WRITE, MAP_SHARED, open(argv[2], O_RDWR), 0);
  if (control == MAP_FAILED) err(1, "cannot map %s", argv[2]);
  used_in_boot = calloc(attributes.st_size / PAGE + 1, sizeof *used_in_boot);
  if (used_in_boot == NULL) err(1, "cannot allocate the page table");

  struct fuse_lowlevel_ops handlers = {.getattr = on_getattr, .open = on_open, .read = on_read, .write = on_write};
  char *options[] = {argv[0], "-o", "allow_other,default_permissions"};
  struct fuse_args arguments = FUSE_ARGS_INIT(3, options);
  struct fuse_session *session = fuse_session_new(&arguments, &handlers, sizeof handlers, NULL);
  if (session == NULL || fuse_session_mount(session, argv[3]) != 0) errx(1, "cannot mount %s", argv[3]);
  return fuse_session_loop(session) != 0;
}
