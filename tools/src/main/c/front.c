/*
 * The native front end of the command-line tools. It forwards a command to the user's tool server, a resident JVM, and
 * prints the response. It falls back to the Java launcher in any unusual case, for example if no server is running, the
 * server belongs to another user, or the server declines the command. A tool that is attached to a remote program first
 * tries its job's server and then a private one, because a JVM can neither forward all signals nor end the program when
 * it is itself killed.
 *
 * Installed as bin/TOOL. The launchers are libexec/TOOL and libexec/tool-server of the same installation.
 *
 * Integers are 32 bits, big-endian, and strings are length-prefixed. A request is its length, followed by:
 *   - "MOSEY2"
 *   - the tool's name
 *   - this process's namespaces and the inode of its root directory
 *   - the working directory
 *   - the terminal state, such as "101 80 24 1 99 0": which of stdin, stdout and stderr are terminals, the width, the
 *     height, whether this process is in the foreground, its PID, and whether the tool is attached
 *   - the number of arguments, and the arguments
 *   - the number of variables, and the variables. The last two are MOSEY_UMASK and the text of /proc/self/limits.
 *
 * After a fallback, the launcher's JVM reads the same variables, NUL-terminated and hex-encoded, from the descriptor
 * whose number is in MOSEY_CALLER.
 *
 * The response is a sequence of frames, each with a type byte, a length and a payload:
 *   a     the command is accepted; from now on, a fallback would run it twice
 *   o, e  data for stdout or stderr
 *   r     read stdin, and reply with a length and the data; length 0 means end of file
 *   l     put the terminal into raw mode, so that a remote program gets keys as they are typed
 *   g     restore the terminal
 *   z     restore the terminal and stop the process group, as Ctrl-Z does
 *   s     stop this process
 *   q     reply with the pseudo signal OUTPUT_WRITTEN or OUTPUT_LOST
 *   x     exit with this status; a second byte of 1 means dying by its signal, and 2 signalling the process group too
 *   f     the server declines the command
 *
 * A tool that is attached to a remote program forwards each signal as 32 bits: a 1 bit, the terminal's height and width
 * (12 bits each), and the signal number (7 bits).
 */
#define _GNU_SOURCE
#include "spread.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <termios.h>
#include <time.h>
#include <unistd.h>

enum { REQUEST_BYTES_MAX = 1 << 20, FRAME_BYTES_MAX = 1 << 20, WARM_SECONDS = 60, DIMENSION_MAX = 4095, FOREGROUND_POLL_MS = 200 };
enum { INPUT_CHUNK_BYTES = 1 << 19, OUTPUT_PIPE_BYTES = 1 << 18 };

extern char **environ;

static const char *const forwarded_tools[] = {"mosq",        "mosps",       "mosctl", "migrate", "mosmigrate",
                                              "bestnode",    "mosbestnode", "tune",   "mostune",
                                              "sbatch",      "squeue",      "scancel", "sacct",  "scontrol",    "sinfo",
                                              "sshare",      "sacctmgr",    "seff",   NULL};
/* These tools run a remote program that is attached to this process's streams and signals. */
static const char *const attached_tools[] = {"mosrun", "mosenv", "mosqueue", "srun", "salloc", NULL};
static const int forwarded_signals[] = {SIGHUP, SIGINT, SIGQUIT, SIGABRT, SIGUSR1, SIGUSR2, SIGALRM, SIGTERM, SIGTSTP, SIGCONT, SIGWINCH};
enum { STATUS_TOOL_FAILED = 125, STDERR_CLOSED = 113 /* a pseudo signal: SIGPIPE for stderr */, OUTPUT_WRITTEN, OUTPUT_LOST };
enum exit_mode { EXIT_NORMALLY, EXIT_BY_SIGNAL, EXIT_BY_GROUP_SIGNAL };

static char install_dir[PATH_MAX];
static const char *tool;
static char **arguments;
static int is_attached;
static int server = -1;
static pid_t private_server;

/* State that jobs inherit besides the environment: the caller's umask and the text of /proc/self/limits. */
static char umask_variable[32], limits[1 << 12];

static void read_umask_and_limits(void) {
  mode_t mask = umask(0);
  umask(mask);
  snprintf(umask_variable, sizeof umask_variable, "MOSEY_UMASK=%04o", (unsigned)mask);
  int table = open("/proc/self/limits", O_RDONLY | O_CLOEXEC);
  ssize_t n = table < 0 ? 0 : read(table, limits, sizeof limits - 1);
  limits[n > 0 ? n : 0] = 0;
  if (table >= 0) close(table);
}

static void write_hexadecimal(FILE *out, const char *text) {
  static const char digits[] = "0123456789abcdef";
  for (const char *cursor = text; *cursor; cursor++) {
    putc(digits[(unsigned char)*cursor >> 4], out);
    putc(digits[*cursor & 15], out);
  }
  fputs("00", out);
}

/*
 * Passes the environment, umask and limits to the launcher's JVM in a memfd. The launcher is a shell script, and a
 * shell drops variables with unusual names and sets some of its own.
 */
static void export_caller_state(void) {
  char number[16];
  int fd = memfd_create("caller", 0);
  FILE *out = fd < 0 ? NULL : fdopen(fd, "w");
  if (!out) return;
  for (char **variable = environ; *variable; variable++) write_hexadecimal(out, *variable);
  write_hexadecimal(out, umask_variable);
  write_hexadecimal(out, limits);
  if (fflush(out) != 0) return;
  snprintf(number, sizeof number, "%d", fd);
  setenv("MOSEY_CALLER", number, 1);
}

/* Runs the command without a server. */
static _Noreturn void fall_back(void) {
  char launcher[PATH_MAX + NAME_MAX + 16];
  snprintf(launcher, sizeof launcher, "%s/libexec/%s", install_dir, tool);
  arguments[0] = launcher;
  export_caller_state();
  execv(launcher, arguments);
  fprintf(stderr, "%s: cannot run %s: %s\n", tool, launcher, strerror(errno));
  exit(126);
}

static int is_one_of(const char *word, const char *const *names) {
  while (*names && strcmp(word, *names) != 0) names++;
  return *names != NULL;
}

static int is_mosq_exec(int argc, char **argv) {
  static const char *const options_with_value[] = {"--node", "--key-dir", "-o", "--output", NULL};
  int i = 1;
  while (i < argc && argv[i][0] == '-') i += is_one_of(argv[i], options_with_value) ? 2 : 1;
  return strcmp(tool, "mosq") == 0 && i < argc && strcmp(argv[i], "exec") == 0;
}

/*
 * Whether make has passed its jobserver to this recipe line, which it does only for a recursive make. The jobserver's
 * descriptors cannot leave this machine, so the line runs locally, where the parent make counts its jobs.
 */
static int has_job_server(int argc, char **argv) {
  const char *flags = getenv("MAKEFLAGS"), *auth = flags ? strstr(flags, "--jobserver-auth=") : NULL;
  int in, out;
  return argc == 3 && strcmp(tool, "mosrun") == 0 && (!strcmp(argv[1], "-c") || !strcmp(argv[1], "-ec")) && auth &&
         sscanf(auth, "--jobserver-auth=%d,%d", &in, &out) == 2 && fcntl(in, F_GETFD) >= 0 && fcntl(out, F_GETFD) >= 0;
}

/* Whether the argument contains a path that differs per process, such as the result of <(...). */
static int is_process_local_path(const char *argument) {
  return strstr(argument, "/dev/stdin") || strstr(argument, "/dev/fd/") || strstr(argument, "/proc/self/");
}

static int is_forwarded(int argc, char **argv) {
  if (!(is_attached || is_one_of(tool, forwarded_tools)) || getenv("MOSEY_NO_SERVER")) return 0;
  for (int i = 1, is_own_argument = 1; i < argc && !is_attached; i++) {
    if (strcmp(argv[i], "--") == 0) is_own_argument = 0;
    /* Output files must be created with the caller's umask, which the server does not have. */
    if ((is_own_argument && strncmp(argv[i], "--to", 4) == 0) || is_process_local_path(argv[i])) return 0;
  }
  return 1;
}

/* A JVM cannot start in a deleted directory. */
static void exit_if_cwd_deleted(void) {
  char directory[PATH_MAX];
  if (getcwd(directory, sizeof directory) || errno != ENOENT) return;
  fprintf(stderr, "%s: the current directory no longer exists\nhint: change to an existing directory\n", tool);
  exit(is_attached ? STATUS_TOOL_FAILED : 1);
}

/* Finds the socket's directory. Returns 0 unless the user owns it and nobody else can write to it. */
static int socket_directory(char *path, size_t size) {
  const char *runtime = getenv("XDG_RUNTIME_DIR"), *config = getenv("XDG_CONFIG_HOME"),
             *user_home = getenv("HOME");
  int length;
  if (runtime && *runtime == '/') {
    length = snprintf(path, size, "%s/mosey", runtime);
  } else if (config && *config == '/') {
    length = snprintf(path, size, "%s/mosey", config);
  } else if (user_home && *user_home == '/') {
    length = snprintf(path, size, "%s/.config/mosey", user_home);
  } else {
    return 0;
  }
  if (length < 0 || (size_t)length >= size) return 0;
  if (runtime && *runtime == '/') mkdir(path, 0700);
  struct stat info;
  return stat(path, &info) == 0 && S_ISDIR(info.st_mode) && info.st_uid == geteuid() &&
         (info.st_mode & 022) == 0;
}

static uint64_t hash_bytes(uint64_t hash, const void *bytes, size_t count) {
  const unsigned char *b = bytes;
  for (size_t i = 0; i < count; i++) hash = (hash ^ b[i]) * 1099511628211u;
  return hash;
}

/* The name depends on the installation's path and modification time, so each version gets its own server. */
static int socket_path(char *path, size_t size) {
  char base[PATH_MAX], lib[PATH_MAX + 8];
  struct stat info;
  if (!socket_directory(base, sizeof base)) return 0;
  snprintf(lib, sizeof lib, "%s/lib", install_dir);
  if (stat(lib, &info) != 0) return 0;
  uint64_t hash = hash_bytes(1469598103934665603u, install_dir, strlen(install_dir));
  hash = hash_bytes(hash, &info.st_mtim, sizeof info.st_mtim);
  int length = snprintf(path, size, "%s/tools-%016llx.sock", base, (unsigned long long)hash);
  return length > 0 && (size_t)length < size;
}

/* A server would apply the limits that it inherits to all later callers. Only soft limits can be raised again. */
static int has_no_hard_limits(void) {
  static const int resources[] = {RLIMIT_CPU, RLIMIT_FSIZE, RLIMIT_DATA, RLIMIT_AS};
  for (size_t i = 0; i < sizeof resources / sizeof *resources; i++) {
    struct rlimit limit;
    if (getrlimit(resources[i], &limit) != 0 || limit.rlim_max != RLIM_INFINITY) return 0;
  }
  return 1;
}

static void raise_soft_limits(void) {
  static const int resources[] = {RLIMIT_CPU, RLIMIT_FSIZE, RLIMIT_DATA, RLIMIT_AS, RLIMIT_NPROC};
  for (size_t i = 0; i < sizeof resources / sizeof *resources; i++) {
    struct rlimit limit;
    if (getrlimit(resources[i], &limit) != 0) continue;
    limit.rlim_cur = limit.rlim_max;
    setrlimit(resources[i], &limit);
  }
}

/* A server must not keep the caller's other descriptors, such as locks or pipes, open. */
static void close_descriptors(int kept_fd) {
  int null_fd = open("/dev/null", O_RDWR);
  for (int fd = 0, fd_limit = (int)sysconf(_SC_OPEN_MAX); fd < fd_limit && fd < 4096; fd++) {
    if (fd == kept_fd) continue;
    if (fd < 3)
      dup2(null_fd, fd);
    else
      close(fd);
  }
}

/* The server listens on the path, or else uses the socket that is its stdin. */
static _Noreturn void exec_server(const char *path, int kept_fd) {
  char program[PATH_MAX + 32];
  close_descriptors(kept_fd);
  raise_soft_limits();
  snprintf(program, sizeof program, "%s/libexec/tool-server", install_dir);
  if (chdir("/") == 0) execl(program, program, path, (char *)NULL);
  _exit(1);
}

/* Starts a server for later commands, but only if another command ran within the last WARM_SECONDS. */
static void start_server(const char *path) {
  char lock[PATH_MAX];
  struct stat info;
  snprintf(lock, sizeof lock, "%s.lock", path);
  /* A lowered priority would be permanent too, and a job's end would kill the server under its other callers. */
  if (!has_no_hard_limits() || getpriority(PRIO_PROCESS, 0) > 0 || getenv("MOSEY_ID")) return;
  int warm = stat(lock, &info) == 0 && time(NULL) - info.st_mtime < WARM_SECONDS;
  /* The server inherits this descriptor, and so holds the lock until it exits. */
  int lock_fd = open(lock, O_RDWR | O_CREAT | O_NOFOLLOW, 0600);
  if (lock_fd < 0) return;
  futimens(lock_fd, NULL);
  if (!warm || flock(lock_fd, LOCK_EX | LOCK_NB) != 0) {
    close(lock_fd);
    return;
  }
  pid_t child = fork();
  if (child == 0) {
    setsid();
    if (fork() != 0) _exit(0);
    umask(077);
    exec_server(path, lock_fd);
  }
  if (child > 0) waitpid(child, NULL, 0);
  close(lock_fd);
}

/* Returns 0 unless this user listens at the address. */
static int connect_to(const struct sockaddr_un *address) {
  struct ucred peer;
  socklen_t size = sizeof peer;
  server = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (server < 0) return 0;
  /* Another user could take an abstract address and never accept, so only a path may block. */
  if (address->sun_path[0]) fcntl(server, F_SETFL, 0);
  return connect(server, (const struct sockaddr *)address, sizeof *address) == 0 && fcntl(server, F_SETFL, 0) == 0 &&
         getsockopt(server, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 && peer.uid == geteuid();
}

static int connect_to_shared_server(void) {
  struct sockaddr_un address = {.sun_family = AF_UNIX};
  if (!socket_path(address.sun_path, sizeof address.sun_path)) return 0;
  if (connect_to(&address)) return 1;
  start_server(address.sun_path);
  return 0;
}

/* Signals for the caller's process group or whole job must reach the program, and so must not kill its server. */
static void leave_caller_session(void) {
  static const int ignored[] = {SIGHUP, SIGINT, SIGTERM, SIGUSR1};
  setsid();
  for (size_t i = 0; i < sizeof ignored / sizeof *ignored; i++) signal(ignored[i], SIG_IGN);
}

/* The server's parent has a name by which the keeper knows not to report it as left behind by the job. */
static void start_job_server(int listener) {
  pid_t child = fork();
  if (child > 0) waitpid(child, NULL, 0);
  if (child != 0) return;
  leave_caller_session();
  prctl(PR_SET_NAME, "mosey-tools");
  if (chdir("/") != 0 || fork() != 0) _exit(0);
  umask(077);
  dup2(listener, 0);
  if (fork() == 0) exec_server(NULL, 0);
  close_descriptors(-1);
  wait(NULL);
  _exit(0);
}

/*
 * A job usually has its own namespaces, so its commands share a server within the job, or within its step. The address
 * is abstract, because a file could keep the job from migrating.
 */
static int connect_to_job_server(const char *namespaces) {
  const char *key[] = {install_dir, namespaces, getenv("MOSEY_ID"), getenv("MOSEY_HOST"), getenv("SLURM_STEP_ID")};
  struct sockaddr_un address = {.sun_family = AF_UNIX};
  if (!getenv("MOSEY_ID") || !has_no_hard_limits()) return 0;
  uint64_t hash = geteuid();
  for (size_t i = 0; i < sizeof key / sizeof *key; i++)
    if (key[i]) hash = hash_bytes(hash, key[i], strlen(key[i]) + 1);
  snprintf(address.sun_path + 1, sizeof address.sun_path - 1, "mosey-tools-%016llx", (unsigned long long)hash);
  int listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (listener < 0) return 0;
  if (bind(listener, (struct sockaddr *)&address, sizeof address) == 0 && listen(listener, SOMAXCONN) == 0) start_job_server(listener);
  close(listener);
  return connect_to(&address);
}

static int connect_to_private_server(void) {
  int sockets[2];
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, sockets) != 0) return 0;
  private_server = fork();
  if (private_server == 0) {
    leave_caller_session();
    dup2(sockets[1], 0);
    exec_server(NULL, 0);
  }
  close(sockets[1]);
  server = sockets[0];
  return private_server > 0;
}

static void disconnect(void) {
  if (private_server > 0 && waitpid(private_server, NULL, WNOHANG) == 0) {
    kill(private_server, SIGKILL);
    while (waitpid(private_server, NULL, 0) < 0 && errno == EINTR) continue;
  }
  private_server = 0;
  if (server >= 0) close(server);
  server = -1;
}

static int write_all(int fd, const void *bytes, size_t count) {
  const char *cursor = bytes;
  while (count > 0) {
    /* The server stops reading once its response is complete, which must not raise SIGPIPE here. */
    ssize_t n = fd == server ? send(fd, cursor, count, MSG_NOSIGNAL) : write(fd, cursor, count);
    if (n < 0 && errno == EINTR) continue;
    /* Another process that shares the descriptor may have made it non-blocking. */
    if (n < 0 && errno == EAGAIN) {
      poll(&(struct pollfd){.fd = fd, .events = POLLOUT}, 1, -1);
      continue;
    }
    if (n <= 0) return 0;
    cursor += n;
    count -= (size_t)n;
  }
  return 1;
}

static int read_all(int fd, void *bytes, size_t count) {
  char *cursor = bytes;
  while (count > 0) {
    ssize_t n = read(fd, cursor, count);
    if (n < 0 && errno == EINTR) continue;
    if (n <= 0) return 0;
    cursor += n;
    count -= (size_t)n;
  }
  return 1;
}

static char request[REQUEST_BYTES_MAX];
static size_t request_size = 4;

static void append_u32(uint32_t value) {
  if (request_size + 4 > sizeof request) fall_back();
  for (int shift = 24; shift >= 0; shift -= 8) request[request_size++] = (char)(value >> shift);
}

static void append_string(const char *text) {
  size_t length = strlen(text);
  if (length > sizeof request) fall_back();
  append_u32((uint32_t)length);
  if (request_size + length > sizeof request) fall_back();
  memcpy(request + request_size, text, length);
  request_size += length;
}

/* Identifies this process's namespaces and root directory. A server with different ones must not run the command. */
static void describe_namespaces(char *text, size_t size) {
  static const char *const namespaces[] = {"mnt", "net", "user", "pid"};
  size_t length = 0;
  struct stat root;
  for (int i = 0; i < 4; i++) {
    char link[32], target[64];
    snprintf(link, sizeof link, "/proc/self/ns/%s", namespaces[i]);
    ssize_t n = readlink(link, target, sizeof target - 1);
    if (n < 0) fall_back();
    target[n] = 0;
    length += (size_t)snprintf(text + length, size - length, "%s ", target);
  }
  if (stat("/proc/self/root/", &root) != 0) fall_back();
  snprintf(text + length, size - length, "%llu", (unsigned long long)root.st_ino);
}

static void build_request(int argc, char **argv, const char *namespaces) {
  char directory[PATH_MAX], terminal[64];
  struct winsize window = {0};
  if (!getcwd(directory, sizeof directory) || directory[0] != '/') fall_back();
  if (isatty(1)) ioctl(1, TIOCGWINSZ, &window);
  snprintf(terminal, sizeof terminal, "%d%d%d %d %d %d %d %d", isatty(0), isatty(1), isatty(2), window.ws_col,
           window.ws_row, tcgetpgrp(0) == getpgrp(), getpid(), is_attached);
  append_string("MOSEY2");
  append_string(tool);
  append_string(namespaces);
  append_string(directory);
  append_string(terminal);
  append_u32((uint32_t)(argc - 1));
  for (int i = 1; i < argc; i++) append_string(argv[i]);
  uint32_t variables = 0;
  while (environ[variables]) variables++;
  append_u32(variables + 2);
  for (uint32_t i = 0; i < variables; i++) append_string(environ[i]);
  append_string(umask_variable);
  append_string(limits);
  size_t end = request_size;
  request_size = 0;
  append_u32((uint32_t)(end - 4));
  request_size = end;
}

static uint32_t clamp_dimension(unsigned short length) { return length < DIMENSION_MAX ? length : DIMENSION_MAX; }

/* Sends directly from the signal handler, so that signals are forwarded even while a write to stdout is blocked. */
static void forward_signal(int number) {
  int saved_errno = errno;
  struct winsize window = {0};
  ioctl(1, TIOCGWINSZ, &window);
  uint32_t encoded = 1u << 31 | clamp_dimension(window.ws_row) << 19 | clamp_dimension(window.ws_col) << 7 | (uint32_t)number;
  unsigned char message[4] = {(unsigned char)(encoded >> 24), (unsigned char)(encoded >> 16), (unsigned char)(encoded >> 8),
                              (unsigned char)encoded};
  write_all(server, message, sizeof message);
  errno = saved_errno;
}

/* Signals that the caller has set to be ignored, as nohup does, stay ignored. */
static void handle_unless_ignored(int number, const struct sigaction *action) {
  struct sigaction previous;
  if (sigaction(number, NULL, &previous) == 0 && previous.sa_handler != SIG_IGN) sigaction(number, action, NULL);
}

static void install_signal_handlers(void) {
  struct sigaction action = {.sa_handler = forward_signal};
  sigfillset(&action.sa_mask);
  signal(SIGPIPE, SIG_IGN);
  /* Larger buffers reduce context switches. Failing to enlarge them is harmless. */
  if (fcntl(0, F_GETPIPE_SZ) < INPUT_CHUNK_BYTES) fcntl(0, F_SETPIPE_SZ, INPUT_CHUNK_BYTES);
  if (fcntl(1, F_GETPIPE_SZ) < OUTPUT_PIPE_BYTES) fcntl(1, F_SETPIPE_SZ, OUTPUT_PIPE_BYTES);
  setsockopt(server, SOL_SOCKET, SO_SNDBUF, &(int){INPUT_CHUNK_BYTES}, sizeof(int));
  for (size_t i = 0; i < sizeof forwarded_signals / sizeof *forwarded_signals; i++)
    handle_unless_ignored(forwarded_signals[i], &action);
  for (int number = SIGRTMIN; number <= SIGRTMAX; number++) handle_unless_ignored(number, &action);
  if (strcmp(tool, "srun") == 0) {
    sigaction(SIGUSR1, &action, NULL);
    sigaction(SIGUSR2, &action, NULL);
  }
}

static struct termios saved_termios;
/* Raw mode can be requested but not active while this process is in the background. */
static int is_raw_requested, is_raw;

/* Whether reading from the terminal, or changing it, would stop this process. */
static int is_in_background(void) {
  pid_t foreground = tcgetpgrp(0);
  return foreground >= 0 && foreground != getpgrp();
}

static void restore_terminal(void) {
  if (is_raw && !is_in_background()) tcsetattr(0, TCSADRAIN, &saved_termios);
  is_raw = 0;
}

static void enter_raw_mode(void) {
  static int has_exit_handler;
  if (!is_raw_requested || is_raw || is_in_background() || tcgetattr(0, &saved_termios) != 0) return;
  if (!has_exit_handler) has_exit_handler = atexit(restore_terminal) == 0;
  struct termios raw = saved_termios;
  cfmakeraw(&raw);
  is_raw = tcsetattr(0, TCSADRAIN, &raw) == 0;
}

/*
 * Re-enters raw mode without waiting for the server to request it. During that wait, Ctrl-D would close the input, and
 * Ctrl-C would kill a script that waits for this process.
 */
static void resume(void) {
  enter_raw_mode();
  forward_signal(SIGCONT);
}

/*
 * Stops the whole process group as Ctrl-Z does, including a script that waits for this process. Returns when the group
 * is resumed, or immediately if the group is orphaned, because the kernel then discards SIGTSTP.
 */
static void suspend(void) {
  struct sigaction default_action = {.sa_handler = SIG_DFL}, old_sigtstp, old_sigcont;
  restore_terminal();
  sigaction(SIGCONT, &default_action, &old_sigcont);
  sigaction(SIGTSTP, NULL, &old_sigtstp);
  if (old_sigtstp.sa_handler != SIG_IGN) sigaction(SIGTSTP, &default_action, NULL);
  kill(0, SIGTSTP);
  sigaction(SIGTSTP, &old_sigtstp, NULL);
  sigaction(SIGCONT, &old_sigcont, NULL);
  resume();
}

/* Whether input or output was lost, for example because the disk is full. */
static int has_lost_data;

/* Reports errno. An attached program keeps running, and sees an end of file or a broken pipe. */
static void report_lost_data(const char *action) {
  fprintf(stderr, "%s: cannot %s: %s\n", tool, action, strerror(errno));
  if (!is_attached) exit(1);
  has_lost_data = 1;
}

static int send_input(void) {
  static char chunk[INPUT_CHUNK_BYTES];
  ssize_t n = read(0, chunk, sizeof chunk);
  if (n < 0 && (errno == EINTR || errno == EAGAIN)) return -1;
  /* No data is lost when a terminal hangs up, or when nohup has made stdin unreadable. */
  struct stat input;
  if (n < 0 && fstat(0, &input) == 0 && !S_ISCHR(input.st_mode)) report_lost_data("read stdin");
  if (n < 0) n = 0;
  unsigned char length[4] = {(unsigned char)(n >> 24), (unsigned char)(n >> 16),
                             (unsigned char)(n >> 8), (unsigned char)n};
  sigset_t all, old_mask;
  sigfillset(&all);
  /* A forwarded signal must not be written into the middle of a chunk. */
  sigprocmask(SIG_BLOCK, &all, &old_mask);
  int sent = write_all(server, length, 4) && write_all(server, chunk, (size_t)n);
  sigprocmask(SIG_SETMASK, &old_mask, NULL);
  return sent;
}

/* A write failure is reported to an attached remote program as a broken pipe, and that program decides how to exit. */
static void write_output(int fd, const void *bytes, size_t count) {
  static int is_broken[3];
  if (is_broken[fd] || write_all(fd, bytes, count)) return;
  is_broken[fd] = 1;
  if (errno != EPIPE) {
    if (fd == 2) {
      /* Most local programs survive a full disk under their stderr, so only the exit status shows the loss. */
      has_lost_data = 1;
      return;
    }
    report_lost_data("write to stdout");
  }
  if (!is_attached) exit(1);
  forward_signal(fd == 1 ? SIGPIPE : STDERR_CLOSED);
}

/* Writes no core dump, which could replace the program's. */
static void die_by(int number, pid_t target) {
  sigset_t none;
  restore_terminal();
  prctl(PR_SET_DUMPABLE, 0);
  signal(number, SIG_DFL);
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, NULL);
  kill(target, number);
}

static _Noreturn void finish(int status, enum exit_mode mode) {
  disconnect();
  if (has_lost_data && (status == 0 || status == 128 + SIGPIPE)) exit(is_attached ? STATUS_TOOL_FAILED : 1);
  if (mode != EXIT_NORMALLY) die_by(status - 128, mode == EXIT_BY_GROUP_SIGNAL ? 0 : getpid());
  exit(status);
}

/* Sends the request and handles the response. Returns only if the server has not accepted the command. */
static void run_on_server(void) {
  static char bytes[FRAME_BYTES_MAX];
  int accepted = 0, input_requested = 0, has_terminal = isatty(0), was_in_background = 0;
  if (!write_all(server, request, request_size)) return;
  for (;;) {
    /* A background process must not read the terminal. No event signals its return to the foreground, so it polls. */
    int input_paused = input_requested && has_terminal && is_in_background();
    if (was_in_background && !input_paused) resume();
    was_in_background = input_paused;
    struct pollfd polled[] = {{.fd = server, .events = POLLIN},
                              {.fd = input_requested && !input_paused ? 0 : -1, .events = POLLIN}};
    if (poll(polled, 2, input_paused ? FOREGROUND_POLL_MS : -1) < 0) {
      if (errno == EINTR) continue;
      break;
    }
    if (polled[1].revents) {
      /* A failed send is not fatal: the server may already have sent an exit status, which must still be read. */
      input_requested = send_input() < 0;
    }
    if (!polled[0].revents) continue;
    unsigned char header[5];
    if (!read_all(server, header, sizeof header)) break;
    uint32_t length = (uint32_t)header[1] << 24 | (uint32_t)header[2] << 16 | (uint32_t)header[3] << 8 | header[4];
    if (length > sizeof bytes || !read_all(server, bytes, length)) break;
    switch (header[0]) {
      case 'a':
        accepted = 1;
        if (is_attached) install_signal_handlers();
        break;
      case 'o': write_output(1, bytes, length); break;
      case 'e': write_output(2, bytes, length); break;
      case 'r': input_requested = 1; break;
      case 'l':
        is_raw_requested = 1;
        enter_raw_mode();
        break;
      case 'g':
        is_raw_requested = 0;
        restore_terminal();
        break;
      case 'z': suspend(); break;
      case 's': raise(SIGSTOP); break;
      case 'q': forward_signal(has_lost_data ? OUTPUT_LOST : OUTPUT_WRITTEN); break;
      case 'x': finish(length > 0 ? (unsigned char)bytes[0] : 1, length > 1 ? (enum exit_mode)bytes[1] : EXIT_NORMALLY);
      default: goto broken;
    }
  }
broken:
  restore_terminal();
  if (!accepted) return;
  fprintf(stderr, "%s: lost the connection to the background tool server; the command may or may not have taken effect\n", tool);
  fprintf(stderr, "hint: check the result before you repeat the command; set MOSEY_NO_SERVER=1 to run without the server\n");
  exit(is_attached ? STATUS_TOOL_FAILED : 1);
}

static int is_in_slurm_job(void) {
  const char *task = getenv("MOSEY_ID"), *job = getenv("SLURM_JOB_ID");
  return task && *task && job && *job;
}

/* Inside a job, srun is a native program, so that it adds no JVM to the job's memory. */
static _Noreturn void run_step(void) {
  char program[PATH_MAX + 32];
  snprintf(program, sizeof program, "%s/lib/node/native/mosd-step", install_dir);
  execv(program, arguments);
  fprintf(stderr, "%s: cannot run %s: %s\n", tool, program, strerror(errno));
  exit(126);
}

int main(int argc, char **argv) {
  const char *slash = strrchr(argv[0], '/');
  tool = slash ? slash + 1 : argv[0];
  arguments = argv;
  is_attached = is_one_of(tool, attached_tools) || is_mosq_exec(argc, argv);
  exit_if_cwd_deleted();
  /* The socket must not get the descriptor of a standard stream that the caller has closed. */
  for (int fd = 0; fd < 3; fd++)
    if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", fd == 2 ? O_WRONLY : O_RDONLY) != fd) return 126;
  ssize_t n = readlink("/proc/self/exe", install_dir, sizeof install_dir - 1);
  if (n <= 0) {
    fprintf(stderr, "%s: /proc is not mounted\n", tool);
    return 126;
  }
  install_dir[n] = 0;
  for (int i = 0; i < 2; i++) {
    char *end = strrchr(install_dir, '/');
    if (end) *end = 0;
  }
  if (strcmp(tool, "mosrun") == 0) run_if_spread(install_dir, argc, argv);
  if (has_job_server(argc, argv)) {
    execl("/bin/sh", "/bin/sh", argv[1], argv[2], (char *)NULL);
    return 126;
  }
  if (is_in_slurm_job() && strcmp(tool, "srun") == 0) run_step();
  /* A job that requeues itself gets SIGTERM before scontrol has received the reply. */
  if (is_in_slurm_job() && strcmp(tool, "scontrol") == 0 && argc > 1 && strncmp(argv[1], "requeue", 7) == 0) signal(SIGTERM, SIG_IGN);
  read_umask_and_limits();
  if (!is_forwarded(argc, argv)) fall_back();
  char namespaces[256];
  describe_namespaces(namespaces, sizeof namespaces);
  build_request(argc, argv, namespaces);
  if (connect_to_shared_server()) run_on_server();
  disconnect();
  if (is_attached && connect_to_job_server(namespaces)) run_on_server();
  disconnect();
  if (is_attached && connect_to_private_server()) run_on_server();
  disconnect();
  fall_back();
}
