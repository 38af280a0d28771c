/*
 * The front of the tools: forwards a command to the user's tool server, a JVM that is already
 * running, and shows what it answers. Anything unusual, and there is no server, or it is another's,
 * or it says no: then the Java launcher runs the command as it would without this program.
 *
 * Installed as bin/TOOL; the launchers are libexec/TOOL and libexec/tool-server beside it.
 *
 * Request: length (32 bits, big-endian) and strings, each with its length before it: "MOSEY2", the
 * tool, where this process lives (namespaces and root), directory, terminal ("101 80 24 1 99": which of
 * stdin, stdout, stderr are terminals, width, height, whether this process is in its foreground, which),
 * number of arguments, arguments, number of variables, variables, with the umask as MOSEY_UMASK, and as
 * the last one /proc/self/limits. The launcher's JVM reads these strings too: from the descriptor whose
 * number is in MOSEY_CALLER, each ended by a zero, in hexadecimal digits.
 * Answer: frames of a type, a length and bytes. 'a': obeyed from here on, so that falling back would
 * do it twice; 'o', 'e': output; 'r': wants standard input, answered by a length and bytes, 0 at its
 * end; 'l': lends the terminal to a program elsewhere, so that keys come as they are typed; 'g': gives
 * it back; 'z': gives it back and stops this job, as Ctrl-Z does; 's': stops this process; 'x': exit
 * status; 'f': fall back. Of a tool whose signals are those of a program elsewhere each is told in 32
 * bits: 1, the terminal's height and width (12 bits each), the signal's number.
 */
#define _GNU_SOURCE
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
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <termios.h>
#include <time.h>
#include <unistd.h>

enum { REQUEST_MOST = 1 << 20, FRAME_MOST = 1 << 20, WARM_SECONDS = 60, SIZE_MOST = 4095, LOOK_MS = 200 };

extern char **environ;

static const char *const forwarded[] = {"mosq",        "mosps",       "mosctl", "migrate", "mosmigrate",
                                        "bestnode",    "mosbestnode", "tune",   "mostune",
                                        "sbatch",      "squeue",      "scancel", "sacct",  "scontrol",    "sinfo", NULL};
/* These run a program elsewhere, attached to this process. */
static const char *const attached[] = {"mosrun", "mosenv", "mosqueue", NULL};
static const int passed_on[] = {SIGHUP, SIGINT, SIGTERM, SIGTSTP, SIGCONT, SIGWINCH};
enum { OWN_FAULT = 125, ERROR_PIPE = 113 /* told like a signal: nobody reads standard error */ };

static char home[PATH_MAX];
static const char *name;
static char **arguments;
static int is_attached;
static int server = -1;

/* What the caller's programs get that is no variable: its umask, as one, and the table of its limits. */
static char mask[32], limits[1 << 12];

static void look_around(void) {
  mode_t creating = umask(0);
  umask(creating);
  snprintf(mask, sizeof mask, "MOSEY_UMASK=%04o", (unsigned)creating);
  int table = open("/proc/self/limits", O_RDONLY | O_CLOEXEC);
  ssize_t n = table < 0 ? 0 : read(table, limits, sizeof limits - 1);
  limits[n > 0 ? n : 0] = 0;
  if (table >= 0) close(table);
}

static void write_hexadecimal(FILE *to, const char *text) {
  static const char digits[] = "0123456789abcdef";
  for (const char *at = text; *at; at++) {
    putc(digits[(unsigned char)*at >> 4], to);
    putc(digits[*at & 15], to);
  }
  fputs("00", to);
}

/* A shell drops variables whose names it does not like, and sets some itself: so it hands on only where they all are. */
static void hand_on(void) {
  char number[16];
  int fd = memfd_create("caller", 0);
  FILE *to = fd < 0 ? NULL : fdopen(fd, "w");
  if (!to) return;
  for (char **variable = environ; *variable; variable++) write_hexadecimal(to, *variable);
  write_hexadecimal(to, mask);
  write_hexadecimal(to, limits);
  if (fflush(to) != 0) return;
  snprintf(number, sizeof number, "%d", fd);
  setenv("MOSEY_CALLER", number, 1);
}

/* Runs the command without a server. */
static _Noreturn void fall_back(void) {
  char launcher[PATH_MAX + NAME_MAX + 16];
  snprintf(launcher, sizeof launcher, "%s/libexec/%s", home, name);
  arguments[0] = launcher;
  hand_on();
  execv(launcher, arguments);
  fprintf(stderr, "%s: cannot run %s: %s\n", name, launcher, strerror(errno));
  exit(126);
}

static int is_one_of(const char *const *names) {
  while (*names && strcmp(name, *names) != 0) names++;
  return *names != NULL;
}

/*
 * Whether make gave this line its job server, as it does only to one that runs a make: two pipes that can't leave this
 * machine. So the line stays here, where the outer make counts its jobs.
 */
static int has_job_server(int count, char **words) {
  const char *flags = getenv("MAKEFLAGS"), *auth = flags ? strstr(flags, "--jobserver-auth=") : NULL;
  int in, out;
  return count == 3 && strcmp(name, "mosrun") == 0 && (!strcmp(words[1], "-c") || !strcmp(words[1], "-ec")) && auth &&
         sscanf(auth, "--jobserver-auth=%d,%d", &in, &out) == 2 && fcntl(in, F_GETFD) >= 0 && fcntl(out, F_GETFD) >= 0;
}

/* Whether a word, or an option's value, is a file that is another one in each process, as that of <(...). */
static int names_own_stream(const char *word) {
  return strstr(word, "/dev/stdin") || strstr(word, "/dev/fd/") || strstr(word, "/proc/self/");
}

static int is_forwarded(int count, char **words) {
  is_attached = is_one_of(attached);
  if (!(is_attached || is_one_of(forwarded)) || getenv("MOSEY_NO_SERVER")) return 0;
  /* Files that a tool writes belong to the caller's umask, which the server does not have. */
  const char *writes = is_attached ? "-S" : "--to";
  for (int i = 1; i < count; i++)
    if (strncmp(words[i], writes, strlen(writes)) == 0 || (!is_attached && names_own_stream(words[i]))) return 0;
  return 1;
}

/* No JVM starts in a directory that was deleted. */
static void leave_if_nowhere(void) {
  char directory[PATH_MAX];
  if (getcwd(directory, sizeof directory) || errno != ENOENT) return;
  fprintf(stderr, "%s: the current directory no longer exists\nhint: change to an existing directory\n", name);
  exit(is_one_of(attached) ? OWN_FAULT : 1);
}

/* The folder of the socket, which must be the user's own and nobody else's. */
static int folder(char *path, size_t size) {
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
  struct stat at;
  return stat(path, &at) == 0 && S_ISDIR(at.st_mode) && at.st_uid == geteuid() &&
         (at.st_mode & 022) == 0;
}

static uint64_t mix(uint64_t hash, const void *bytes, size_t count) {
  const unsigned char *b = bytes;
  for (size_t i = 0; i < count; i++) hash = (hash ^ b[i]) * 1099511628211u;
  return hash;
}

/* Another installation, or a newer one at the same place, has another server. */
static int socket_path(char *path, size_t size) {
  char base[PATH_MAX], lib[PATH_MAX + 8];
  struct stat at;
  if (!folder(base, sizeof base)) return 0;
  snprintf(lib, sizeof lib, "%s/lib", home);
  if (stat(lib, &at) != 0) return 0;
  uint64_t hash = mix(1469598103934665603u, home, strlen(home));
  hash = mix(hash, &at.st_mtim, sizeof at.st_mtim);
  int length = snprintf(path, size, "%s/tools-%016llx.sock", base, (unsigned long long)hash);
  return length > 0 && (size_t)length < size;
}

/*
 * Whether a server may come from this process. What only the first caller is denied, later ones would be denied too:
 * soft limits can be lifted, and hard ones and a lower priority can't.
 */
static int is_free(void) {
  static const int hindering[] = {RLIMIT_CPU, RLIMIT_FSIZE, RLIMIT_DATA, RLIMIT_AS};
  for (size_t i = 0; i < sizeof hindering / sizeof *hindering; i++) {
    struct rlimit limit;
    if (getrlimit(hindering[i], &limit) != 0 || limit.rlim_max != RLIM_INFINITY) return 0;
  }
  return getpriority(PRIO_PROCESS, 0) <= 0;
}

static void lift_limits(void) {
  static const int all[] = {RLIMIT_CPU, RLIMIT_FSIZE, RLIMIT_DATA, RLIMIT_AS, RLIMIT_NPROC};
  for (size_t i = 0; i < sizeof all / sizeof *all; i++) {
    struct rlimit limit;
    if (getrlimit(all[i], &limit) != 0) continue;
    limit.rlim_cur = limit.rlim_max;
    setrlimit(all[i], &limit);
  }
}

/* Starts a server for later commands, if this is not the first one for a while. */
static void start_server(const char *path) {
  char lock[PATH_MAX], program[PATH_MAX + 32];
  struct stat at;
  snprintf(lock, sizeof lock, "%s.lock", path);
  if (!is_free()) return;
  int warm = stat(lock, &at) == 0 && time(NULL) - at.st_mtime < WARM_SECONDS;
  /* Inherited by the server, which so holds the lock for as long as it lives. */
  int held = open(lock, O_RDWR | O_CREAT | O_NOFOLLOW, 0600);
  if (held < 0) return;
  futimens(held, NULL);
  if (!warm || flock(held, LOCK_EX | LOCK_NB) != 0) {
    close(held);
    return;
  }
  pid_t child = fork();
  if (child == 0) {
    setsid();
    if (fork() != 0) _exit(0);
    int nowhere = open("/dev/null", O_RDWR);
    for (int i = 0; i < 3; i++) dup2(nowhere, i);
    /* Whatever else the caller has open, a lock or the end of a pipe, must not live as long as the server. */
    for (int fd = 3, most = (int)sysconf(_SC_OPEN_MAX); fd < most && fd < 4096; fd++) {
      if (fd != held) close(fd);
    }
    umask(077);
    lift_limits();
    snprintf(program, sizeof program, "%s/libexec/tool-server", home);
    if (chdir("/") == 0) execl(program, program, path, (char *)NULL);
    _exit(1);
  }
  close(held);
}

static int all_written(int to, const void *bytes, size_t count) {
  const char *at = bytes;
  while (count > 0) {
    /* A server that has ended its answer takes no more input: that is no reason to die of SIGPIPE. */
    ssize_t n = to == server ? send(to, at, count, MSG_NOSIGNAL) : write(to, at, count);
    if (n < 0 && errno == EINTR) continue;
    if (n <= 0) return 0;
    at += n;
    count -= (size_t)n;
  }
  return 1;
}

static int all_read(int from, void *bytes, size_t count) {
  char *at = bytes;
  while (count > 0) {
    ssize_t n = read(from, at, count);
    if (n < 0 && errno == EINTR) continue;
    if (n <= 0) return 0;
    at += n;
    count -= (size_t)n;
  }
  return 1;
}

static char request[REQUEST_MOST];
static size_t used = 4;

static void number(uint32_t value) {
  if (used + 4 > sizeof request) fall_back();
  for (int shift = 24; shift >= 0; shift -= 8) request[used++] = (char)(value >> shift);
}

static void string(const char *text) {
  size_t length = strlen(text);
  if (length > sizeof request) fall_back();
  number((uint32_t)length);
  if (used + length > sizeof request) fall_back();
  memcpy(request + used, text, length);
  used += length;
}

/* Which file system and network this process sees: a server that sees others must not stand in. */
static void lives_at(char *text, size_t size) {
  static const char *const spaces[] = {"mnt", "net", "user", "pid"};
  size_t at = 0;
  struct stat root;
  for (int i = 0; i < 4; i++) {
    char link[32], target[64];
    snprintf(link, sizeof link, "/proc/self/ns/%s", spaces[i]);
    ssize_t n = readlink(link, target, sizeof target - 1);
    if (n < 0) fall_back();
    target[n] = 0;
    at += (size_t)snprintf(text + at, size - at, "%s ", target);
  }
  if (stat("/proc/self/root/", &root) != 0) fall_back();
  snprintf(text + at, size - at, "%llu", (unsigned long long)root.st_ino);
}

static void build_request(int count, char **words) {
  char directory[PATH_MAX], place[256], terminal[64];
  struct winsize window = {0};
  if (!getcwd(directory, sizeof directory) || directory[0] != '/') fall_back();
  lives_at(place, sizeof place);
  if (isatty(1)) ioctl(1, TIOCGWINSZ, &window);
  snprintf(terminal, sizeof terminal, "%d%d%d %d %d %d %d", isatty(0), isatty(1), isatty(2), window.ws_col,
           window.ws_row, tcgetpgrp(0) == getpgrp(), getpid());
  string("MOSEY2");
  string(name);
  string(place);
  string(directory);
  string(terminal);
  number((uint32_t)(count - 1));
  for (int i = 1; i < count; i++) string(words[i]);
  uint32_t variables = 0;
  while (environ[variables]) variables++;
  number(variables + 2);
  for (uint32_t i = 0; i < variables; i++) string(environ[i]);
  string(mask);
  string(limits);
  size_t end = used;
  used = 0;
  number((uint32_t)(end - 4));
  used = end;
}

static uint32_t size_of(unsigned short length) { return length < SIZE_MOST ? length : SIZE_MOST; }

/* Interrupts whatever waits, so that a program is told while nobody reads its output. */
static void tell(int number) {
  int before = errno;
  struct winsize window = {0};
  ioctl(1, TIOCGWINSZ, &window);
  uint32_t told = 1u << 31 | size_of(window.ws_row) << 19 | size_of(window.ws_col) << 7 | (uint32_t)number;
  unsigned char message[4] = {(unsigned char)(told >> 24), (unsigned char)(told >> 16), (unsigned char)(told >> 8),
                              (unsigned char)told};
  all_written(server, message, sizeof message);
  errno = before;
}

static void take_signals(void) {
  struct sigaction ours = {.sa_handler = tell}, was;
  sigfillset(&ours.sa_mask);
  signal(SIGPIPE, SIG_IGN);
  /* Larger pipes mean fewer switches between those at their ends; that they stay small is no fault. */
  for (int i = 0; i < 2; i++)
    if (fcntl(i, F_GETPIPE_SZ) < 1 << 18) fcntl(i, F_SETPIPE_SZ, 1 << 18);
  for (size_t i = 0; i < sizeof passed_on / sizeof *passed_on; i++)
    /* What the caller has this process ignore stays ignored, as under nohup. */
    if (sigaction(passed_on[i], NULL, &was) == 0 && was.sa_handler != SIG_IGN)
      sigaction(passed_on[i], &ours, NULL);
}

static struct termios as_it_was;
/* Whether the program elsewhere is to have the terminal; whether it has: not so while another job has it. */
static int is_due, is_lent;

/* Whether reading from the terminal, or changing it, would stop this process. */
static int is_in_background(void) {
  pid_t in_front = tcgetpgrp(0);
  return in_front >= 0 && in_front != getpgrp();
}

static void give_back(void) {
  if (is_lent && !is_in_background()) tcsetattr(0, TCSADRAIN, &as_it_was);
  is_lent = 0;
}

static void lend(void) {
  static int is_prepared;
  if (!is_due || is_lent || is_in_background() || tcgetattr(0, &as_it_was) != 0) return;
  if (!is_prepared) is_prepared = atexit(give_back) == 0;
  struct termios raw = as_it_was;
  cfmakeraw(&raw);
  is_lent = tcsetattr(0, TCSADRAIN, &raw) == 0;
}

/*
 * The terminal is the program's again before any key is read. Were it so only when the server says it, a Ctrl-D
 * typed until then would be the end of all input, and a Ctrl-C would end the script that waits for this process.
 */
static void go_on(void) {
  lend();
  tell(SIGCONT);
}

/*
 * As the terminal does at Ctrl-Z: all of this job are told, a script that waits for this process among
 * them. It returns when the job goes on; at once where no shell could bring it back, as the kernel sees to.
 */
static void suspend(void) {
  struct sigaction by_default = {.sa_handler = SIG_DFL}, stopping, going_on;
  give_back();
  sigaction(SIGCONT, &by_default, &going_on);
  sigaction(SIGTSTP, NULL, &stopping);
  if (stopping.sa_handler != SIG_IGN) sigaction(SIGTSTP, &by_default, NULL);
  kill(0, SIGTSTP);
  sigaction(SIGTSTP, &stopping, NULL);
  sigaction(SIGCONT, &going_on, NULL);
  go_on();
}

static int send_input(void) {
  static char part[1 << 18];
  ssize_t n = read(0, part, sizeof part);
  if (n < 0 && errno == EINTR) return -1;
  if (n < 0) n = 0;
  unsigned char length[4] = {(unsigned char)(n >> 24), (unsigned char)(n >> 16),
                             (unsigned char)(n >> 8), (unsigned char)n};
  sigset_t all, before;
  sigfillset(&all);
  /* No signal is told in the middle of a part. */
  sigprocmask(SIG_BLOCK, &all, &before);
  int sent = all_written(server, length, 4) && all_written(server, part, (size_t)n);
  sigprocmask(SIG_SETMASK, &before, NULL);
  return sent;
}

/* What could not be written though somebody would read it: the disk is full, or the stream was closed. */
static int lost;

/* A program elsewhere learns that nobody reads it, and then ends as it likes. */
static void show(int to, const void *bytes, size_t count) {
  static int is_unread[3];
  if (is_unread[to] || all_written(to, bytes, count)) return;
  if (!is_attached) exit(1);
  if (errno != EPIPE && to == 1) lost = errno;
  is_unread[to] = 1;
  tell(to == 1 ? SIGPIPE : ERROR_PIPE);
}

static _Noreturn void end(int status) {
  if (lost && status == 0) {
    fprintf(stderr, "%s: cannot write the job's output to stdout: %s\n", name, strerror(lost));
    status = OWN_FAULT;
  }
  exit(status);
}

static _Noreturn void converse(void) {
  static char bytes[FRAME_MOST];
  int obeyed = 0, wanted = 0, has_terminal = isatty(0), was_in_background = 0;
  for (;;) {
    /* In the background the keys are another's; nobody says when they are ours again. */
    int leaves_keys = wanted && has_terminal && is_in_background();
    if (was_in_background && !leaves_keys) go_on();
    was_in_background = leaves_keys;
    struct pollfd on[] = {{.fd = server, .events = POLLIN},
                          {.fd = wanted && !leaves_keys ? 0 : -1, .events = POLLIN}};
    if (poll(on, 2, leaves_keys ? LOOK_MS : -1) < 0) {
      if (errno == EINTR) continue;
      break;
    }
    if (on[1].revents) {
      /* A server that takes no more may have said how it ended: that is still to be read. */
      wanted = send_input() < 0;
    }
    if (!on[0].revents) continue;
    unsigned char head[5];
    if (!all_read(server, head, sizeof head)) break;
    uint32_t length = (uint32_t)head[1] << 24 | (uint32_t)head[2] << 16 | (uint32_t)head[3] << 8 | head[4];
    if (length > sizeof bytes || !all_read(server, bytes, length)) break;
    switch (head[0]) {
      case 'a':
        obeyed = 1;
        if (is_attached) take_signals();
        break;
      case 'o': show(1, bytes, length); break;
      case 'e': show(2, bytes, length); break;
      case 'r': wanted = 1; break;
      case 'l':
        is_due = 1;
        lend();
        break;
      case 'g':
        is_due = 0;
        give_back();
        break;
      case 'z': suspend(); break;
      case 's': raise(SIGSTOP); break;
      case 'x': end(length == 1 ? (unsigned char)bytes[0] : 1);
      default: goto broken;
    }
  }
broken:
  give_back();
  if (!obeyed) {
    close(server);
    fall_back();
  }
  fprintf(stderr, "%s: lost the connection to the background tool server; the command may or may not have taken effect\n", name);
  fprintf(stderr, "hint: check the result before you repeat the command; set MOSEY_NO_SERVER=1 to run without the server\n");
  exit(is_attached ? OWN_FAULT : 1);
}

int main(int count, char **words) {
  char path[PATH_MAX];
  const char *slash = strrchr(words[0], '/');
  name = slash ? slash + 1 : words[0];
  arguments = words;
  leave_if_nowhere();
  /* A stream that the caller closed must not become the socket. */
  for (int fd = 0; fd < 3; fd++)
    if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", fd == 2 ? O_WRONLY : O_RDONLY) != fd) return 126;
  ssize_t n = readlink("/proc/self/exe", home, sizeof home - 1);
  if (n <= 0) {
    fprintf(stderr, "%s: /proc is not mounted\n", name);
    return 126;
  }
  home[n] = 0;
  for (int i = 0; i < 2; i++) {
    char *end = strrchr(home, '/');
    if (end) *end = 0;
  }
  if (has_job_server(count, words)) {
    execl("/bin/sh", "/bin/sh", words[1], words[2], (char *)NULL);
    return 126;
  }
  look_around();
  struct sockaddr_un address = {.sun_family = AF_UNIX};
  if (!is_forwarded(count, words) || !socket_path(path, sizeof path) ||
      strlen(path) >= sizeof address.sun_path)
    fall_back();
  strcpy(address.sun_path, path);
  struct ucred peer;
  socklen_t size = sizeof peer;
  server = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (server < 0) fall_back();
  if (connect(server, (struct sockaddr *)&address, sizeof address) != 0) {
    close(server);
    start_server(path);
    fall_back();
  }
  if (getsockopt(server, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0 || peer.uid != geteuid())
    fall_back();
  build_request(count, words);
  /* A server that closes early must not end this program before it can fall back. */
  if (send(server, request, used, MSG_NOSIGNAL) != (ssize_t)used) fall_back();
  converse();
}
