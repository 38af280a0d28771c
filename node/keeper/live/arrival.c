/* Runs CRIU with the library of receiver.c, as the target of a direct migration. */
#define _GNU_SOURCE
#include "live.h"
#include "remote.h"
#include "transfer.h"

#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

static int stream = -1, control = -1;
static pid_t criu;

bool arrival_connect(const char *path, uid_t *user, gid_t *group) {
  struct greeting greeting;
  stream = connect_socket(path);
  if (stream < 0 || recv(stream, &greeting, sizeof greeting, MSG_WAITALL) != sizeof greeting || greeting.version > TRANSFER_VERSION) return false;
  *user = greeting.user;
  *group = greeting.group;
  return true;
}

void arrival_disconnect(void) {
  if (stream >= 0) close(stream);
  stream = -1;
}

/* The library is named by a descriptor, because LD_PRELOAD cannot hold a path with a space or a colon. */
static _Noreturn void execute_criu(const struct options *options, int supervisor) {
  const char *slash = strrchr(options->guard, '/');
  int library = open(format("%.*smosd-receiver.so", slash ? (int)(slash + 1 - options->guard) : 0, options->guard), O_RDONLY);
  if (library < 0 || fcntl(stream, F_SETFD, 0) < 0 || fcntl(supervisor, F_SETFD, 0) < 0) _exit(127);
  /* Without the library, CRIU prints its version and exits. */
  const char *argv[CRIU_ARGUMENTS_MAX] = {options->criu, "restore", "--version"};
  for (size_t i = 3; i < CRIU_ARGUMENTS_MAX - 1; i++) argv[i] = "-v2";
  execute_program(argv, options, format("LD_PRELOAD=/proc/self/fd/%d", library), format(RECEIVER_VARIABLE "=%d %d %d", stream, supervisor, library));
}

/* The job keeps changing its files after this process has entered the mount. */
static const char *refresh_mount(const struct options *options) { return options->export ? mount_command(options->export, "refresh") : NULL; }

const char *arrival_receive(const struct options *options) {
  int sockets[2];
  char byte, command[COMMAND_LINE_BYTES];
  /* An older FUSE server lacks this command, and must refuse before the copy. */
  const char *reason = refresh_mount(options);
  if (reason) return reason;
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, sockets) < 0) return "cannot open more file descriptors";
  criu = fork();
  if (criu == 0) execute_criu(options, sockets[1]);
  close(sockets[1]);
  arrival_disconnect();
  control = sockets[0];
  if (read(control, &byte, 1) != 1) return "the job's memory did not arrive completely";
  while (!next_command(command, -1) || strcmp(command, "restore") != 0)
    if (command_descriptor() < 0) _exit(0);
  return placement_exists(options->source) ? refresh_mount(options) : "the checkpoint is damaged";
}

bool arrival_restore(const char *const *argv) {
  char *message = NULL;
  size_t size = 0;
  FILE *out = open_memstream(&message, &size);
  if (!out) abort();
  fprintf(out, "%d XDG_RUNTIME_DIR=%s", RESTORE_TIMEOUT_S, layout.criu_cache);
  while (*++argv) fprintf(out, "%c%s", 0, *argv);
  fclose(out);
  bool is_sent = send(control, message, size, MSG_NOSIGNAL) == (ssize_t)size;
  free(message);
  close(control);
  return is_sent && watch_restore(criu) == 0;
}
