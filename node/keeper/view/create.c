/*
 * mosd-view create UID GID PASSWD-LINE GROUP-LINE INDEX:PATH... -- SERVER ARGUMENT...
 *
 * Mounts one FUSE file system in new namespaces, and binds its directory INDEX to each PATH. UID and GID are the
 * user's ids on the home. Exits with status 0 when the view is complete.
 *
 * The server stays outside the namespaces, so that it never waits for itself. It gets six more arguments: the
 * descriptor of /dev/fuse, a socket that delivers one byte when the view is complete and then leads to refresh.c, the
 * uid and gid inside, the ENTRY for "mosd-view enter", and a private directory in which tasks find the host's own copy
 * of the Nth PATH as N.
 * Only the server holds the namespaces and /dev/fuse open, so its exit unblocks every task.
 */
#define _GNU_SOURCE
#include "view.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

enum { DEVICE, USER_NAMESPACE, MOUNT_NAMESPACE, PASSED_FDS, ADDED_ARGUMENTS = 6 };

static const char FUSE_FIX[] = "modprobe fuse && chmod 666 /dev/fuse; start a container with --device /dev/fuse";

union rights {
  struct cmsghdr header;
  char bytes[CMSG_SPACE(PASSED_FDS * sizeof(int))];
};

/* The device must be opened inside the namespace that mounts it. */
static int mount_fuse(const char *path) {
  char options[96];
  int device = open("/dev/fuse", O_RDWR | O_NONBLOCK);
  if (device < 0) fail("cannot open /dev/fuse", FUSE_FIX);
  snprintf(options, sizeof options, "fd=%d,rootmode=40000,user_id=%u,group_id=%u", device, getuid(), getgid());
  if (mount("mosey", path, "fuse.mosey", MS_NOSUID | MS_NODEV | MS_NOATIME, options) < 0) fail("cannot mount a FUSE file system", NULL);
  return device;
}

_Noreturn void try_mounting(void) {
  unshare_as(getuid(), getgid());
  mount_fuse("/tmp");
  _exit(0);
}

static char *decimal(unsigned number) {
  char *text;
  if (asprintf(&text, "%u", number) < 0) _exit(1);
  return text;
}

static _Noreturn void become_server(char **command, int channel, uid_t user, gid_t group, char *private) {
  char byte, entry[48];
  int fds[PASSED_FDS], count = 0;
  union rights rights;
  struct msghdr message = {.msg_iov = &(struct iovec){&byte, 1}, .msg_iovlen = 1, .msg_control = &rights, .msg_controllen = sizeof rights};
  dup2(open("/dev/null", O_WRONLY | O_CLOEXEC), STDOUT_FILENO);
  while (command[count]) count++;
  char **argv = calloc((size_t)count + ADDED_ARGUMENTS + 1, sizeof *argv);
  if (argv && recvmsg(channel, &message, 0) == 1 && message.msg_controllen >= sizeof rights.header) {
    memcpy(fds, CMSG_DATA(&rights.header), sizeof fds);
    setsid();
    flock(open(private, O_RDONLY), LOCK_SH); /* systemd-tmpfiles leaves a locked directory alone. */
    snprintf(entry, sizeof entry, "%d:%d:%d", getpid(), user == 0 ? -1 : fds[USER_NAMESPACE], fds[MOUNT_NAMESPACE]);
    char *added[ADDED_ARGUMENTS] = {decimal((unsigned)fds[DEVICE]), decimal((unsigned)channel), decimal(user), decimal(group), entry, private};
    memcpy(argv, command, (size_t)count * sizeof *argv);
    memcpy(argv + count, added, sizeof added);
    execv(argv[0], argv);
    perror(argv[0]);
  }
  rmdir(private);
  _exit(1);
}

static void pass_to_server(int channel, int device) {
  int fds[PASSED_FDS] = {device, open("/proc/self/ns/user", O_RDONLY), open("/proc/self/ns/mnt", O_RDONLY)};
  union rights rights = {.header = {.cmsg_len = CMSG_LEN(sizeof fds), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS}};
  memcpy(CMSG_DATA(&rights.header), fds, sizeof fds);
  struct msghdr message = {.msg_iov = &(struct iovec){"", 1}, .msg_iovlen = 1, .msg_control = &rights, .msg_controllen = sizeof rights};
  if (sendmsg(channel, &message, MSG_NOSIGNAL) < 0) fail("cannot start the FUSE helper process", NULL);
  close(device);
}

static const char *join_path(const char *directory, const char *name) {
  static char path[PATH_MAX];
  snprintf(path, sizeof path, "%s/%s", directory, name);
  return path;
}

/* Keeps the host's own directories reachable before the exports cover them. */
static void bind_host_copies(char **exports, int count, const char *private) {
  for (int i = 0; i < count; i++) {
    const char *copy = join_path(private, decimal((unsigned)i));
    if (mkdir(copy, 0700) < 0) fail(copy, NULL);
    if (mount(strchr(exports[i], ':') + 1, copy, NULL, MS_BIND | MS_REC, NULL) < 0) rmdir(copy);
  }
}

static void bind_exports(char **exports, int count, const char *staging) {
  for (int i = 0; i < count; i++) make_mount_point(strchr(exports[i], ':') + 1);
  for (int i = 0; i < count; i++) {
    char *path = strchr(exports[i], ':');
    *path++ = 0;
    if (mount(join_path(staging, exports[i]), path, NULL, MS_BIND, NULL) < 0) fail(path, NULL);
  }
  umount2(staging, MNT_DETACH);
}

_Noreturn void create(char **arguments) {
  uid_t home_user = (uid_t)strtoul(arguments[0], NULL, 10), own_user = getuid();
  gid_t home_group = (gid_t)strtoul(arguments[1], NULL, 10), own_group = getgid();
  /* Programs would take a mapped uid 0 for the real root. */
  uid_t user = home_user == 0 ? own_user : home_user;
  gid_t group = home_user == 0 ? own_group : home_group;
  char **exports = arguments + 4, private[] = "/tmp/mosey-mount-XXXXXX", staging[sizeof private + 8];
  int count = 0, channel[2];
  while (exports[count] && strchr(exports[count], ':')) count++;
  if (!exports[count] || !exports[count + 1]) _exit(2);
  if (!mkdtemp(private)) fail("cannot create a directory in /tmp", NULL);
  if (socketpair(AF_UNIX, SOCK_SEQPACKET, 0, channel) < 0) fail("cannot create a socket", NULL);
  pid_t server = fork();
  if (server < 0) fail("cannot start the FUSE helper process", NULL);
  close(channel[server == 0 ? 0 : 1]);
  if (server == 0) become_server(exports + count + 1, channel[1], user, group, private);

  unshare_as(user, group);
  snprintf(staging, sizeof staging, "%s/files", private);
  if (mount("tmpfs", private, "tmpfs", MS_NOSUID | MS_NODEV, "mode=700") < 0 || mkdir(staging, 0700) < 0) fail(private, NULL);
  pass_to_server(channel[0], mount_fuse(staging));
  bind_host_copies(exports, count, private);
  if (user != own_user) prepend_line("/etc/passwd", join_path(private, "passwd"), arguments[2]);
  if (group != own_group) prepend_line("/etc/group", join_path(private, "group"), arguments[3]);
  cover_ssh_config(private);
  const char *first_path = strchr(exports[0], ':') + 1;
  bind_exports(exports, count, staging);
  start_refresher(channel[0], first_path);
  _exit(send(channel[0], "", 1, MSG_NOSIGNAL) != 1);
}
