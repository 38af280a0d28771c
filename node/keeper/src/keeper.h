/* Shared declarations of mosd-keeper. mosd-keeper.c describes the protocol. */
#ifndef MOSEY_KEEPER_H
#define MOSEY_KEEPER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/syscall.h>
#include <sys/types.h>

/* Headers older than Linux 5.9 lack this number. */
#ifndef SYS_close_range
#define SYS_close_range 436
#endif

enum {
  PROTOCOL_VERSION = 4,
  HEADER_BYTES = 13,
  CHUNK_BYTES = 64 * 1024,           /* maximum workload output per frame */
  FRAME_BYTES_MAX = 4 * 1024 * 1024, /* the largest payload limit that HELLO may request */
  INPUT_WINDOW_BYTES = 256 * 1024,   /* maximum unacknowledged input, for stdin and control each */
  CREDIT_BYTES_MAX = 64 * 1024 * 1024,
  FIRST_FREE_FD = 10, /* 0..9 are reserved, so dup2 onto 0..4 never replaces a descriptor in use */
};

enum frame_type {
  /* daemon to keeper */
  HELLO = 1,
  HEARTBEAT = 2,
  SPAWN = 3,
  SET_LEASE = 4,
  CREDIT = 5,
  INPUT = 6,
  STREAM_END = 7,
  SIGNAL = 8,
  FREEZE = 9,
  THAW = 10,
  KILL = 11,
  STATS = 12,
  HAND_OVER = 13,
  RESIZE = 14,
  SUSPEND_AT = 15,
  /* keeper to daemon */
  WELCOME = 64,
  STARTED = 65,
  OUTPUT = 66,
  EXITED = 67,
  REFUSED = 68,
  LEASE_EXPIRED = 69,
  LOST = 70,
  INPUT_ACK = 71,
  USAGE = 72,
  ALIVE = 73,
  FROZEN = 74,
  HAND_OVER_ACK = 75,
  INHERITED = 76,
  STOPPED = 77,
};

/* The bits in WELCOME. They extend the protocol, whose version must not change while a keeper can outlive its daemon. */
enum feature { FEATURE_SUSPEND = 1 };

enum stream { STREAM_STDIN = 0, STREAM_STDOUT = 1, STREAM_STDERR = 2, STREAM_CONTROL = 3 };

enum spawn_flag { SPAWN_STDIN_PIPE = 1, SPAWN_CONTROL = 2, SPAWN_TERMINAL = 4, SPAWN_SEPARATE_STDERR = 8 };

/* The step at which a spawn failed. The numbers are part of the protocol. */
enum stage {
  STAGE_FULL = 1,
  STAGE_FORK = 2,
  STAGE_CWD = 3,
  STAGE_STDIN = 4,
  STAGE_LIMIT = 5,
  STAGE_EXEC = 6,
  STAGE_LEASE = 7,
  STAGE_USER = 8,
};

/*
 * Pseudo resource limits that carry the uid and gid in SPAWN. A keeper that does not know them fails in setrlimit, and
 * so never starts a workload as the wrong user.
 */
enum { LIMIT_USER = 128, LIMIT_GROUP = 129 };

enum signal_scope { SCOPE_GROUP = 0, SCOPE_TREE = 1 };

/* frames.c: buffers, framing and big-endian integers */

struct buffer {
  uint8_t *bytes;
  size_t start, end, capacity;
};

struct channel {
  int in_fd, out_fd;
  struct buffer in, out;
};

struct frame {
  uint8_t type;
  uint64_t workload;
  size_t size;
  uint8_t *payload;
};

size_t buffer_size(const struct buffer *buffer);
uint8_t *buffer_reserve(struct buffer *buffer, size_t size);
void buffer_append(struct buffer *buffer, const void *bytes, size_t size);
void buffer_consume(struct buffer *buffer, size_t size);
void buffer_free(struct buffer *buffer);

enum fill { FILL_DATA, FILL_AGAIN, FILL_EOF };
enum fill channel_fill(struct channel *channel);
/* Returns 1 for a complete frame, 0 if more data is needed, and -1 if the payload size exceeds size_max. */
int channel_next(struct channel *channel, struct frame *frame, size_t size_max);
void channel_send(struct channel *channel, uint8_t type, uint64_t workload, const void *payload, size_t size);
/* Adds the header of a frame whose payload the caller appends to channel->out next. */
void channel_header(struct channel *channel, uint8_t type, uint64_t workload, size_t size);
/* Writes as much as possible without blocking. Returns false if the peer has closed the channel. */
bool channel_flush(struct channel *channel);

uint16_t get_u16(const uint8_t *bytes);
uint32_t get_u32(const uint8_t *bytes);
uint64_t get_u64(const uint8_t *bytes);
void put_u32(uint8_t *bytes, uint32_t value);
void put_u64(uint8_t *bytes, uint64_t value);

int64_t monotonic_ms(void);
uint64_t boot_ns(void);
void set_nonblocking(int fd);
void log_error(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* tree.c: finding, stopping and killing process trees */

/* The name of the process that runs a job step is this prefix and the step's ID. */
#define STEP_NAME_PREFIX "srun:"

struct process {
  pid_t pid, parent;
  int threads;
  int depth; /* of a selected process; 0 for the root's children */
  char state;
  bool selected;
  bool is_step;
  bool is_tool_server; /* started by a mosrun within the job */
  bool is_live;   /* mosd-live or its supervisor */
  bool holds_job; /* a supervisor that keeps its job stopped for a checkpoint or restore */
  bool exiting; /* the process has called exit or was killed, and the kernel is tearing it down */
  uint64_t cpu_ticks;
  uint64_t rss_pages;
};

/* Lists all processes of the machine, sorted by PID. The next call reuses the array. */
size_t tree_scan(struct process **processes);
/* Selects and counts the descendants of root, except the excluded processes and their descendants. */
size_t tree_select(struct process *processes, size_t count, pid_t root, const pid_t *excluded, size_t excluded_count);
/* Sends SIGSTOP to root's descendants until a scan finds none running. */
void tree_freeze(pid_t root, const pid_t *excluded, size_t excluded_count);
/* Freezes and then kills root's descendants. Returns how many were still alive. */
size_t tree_kill(pid_t root, const pid_t *excluded, size_t excluded_count);
void tree_signal(pid_t root, int number);
/* Counts the threads of a process that are running or waiting for a CPU. */
uint32_t count_runnable_threads(const struct process *process);
/* Sends SIGSTOP to root's running descendants, in a single scan. */
void tree_stop(pid_t root, pid_t excluded);
/* Stops mosd-live, and returns the PIDs of root's other stopped descendants in an array that the caller frees. */
pid_t *tree_list_stopped(pid_t root, size_t *stopped_count);
/* Sends SIGCONT to root's descendants, except the excluded processes themselves. */
void tree_resume(pid_t root, const pid_t *excluded, size_t excluded_count);
bool tree_has_step(pid_t root);
/*
 * Counts root's children, except the excluded one and those that are exiting. Sets *busy if a child may be about to
 * exit, because it is runnable, in uninterruptible sleep or already exiting.
 */
uint32_t tree_count_children(pid_t root, pid_t excluded, bool *busy);
/* Whether the process is exiting or has already exited. */
bool is_exiting(pid_t pid);

/* identity.c: switching to another user */

struct identity {
  bool switches_user; /* false: keep the current credentials */
  uid_t user;
  gid_t group;
  const char *groups; /* space-separated supplementary gids, or NULL for none */
};

/* Joins a new session keyring, so that the target user cannot access the daemon's kernel keys. */
void identity_detach_keyring(void);
/* Permanently switches to the identity's uid, gid and groups. Returns 0 or an errno. */
int identity_switch(const struct identity *identity);
/* Implements `mosd-keeper as USER GROUP GROUPS DIRECTORY PROGRAM ARGUMENT...`: execs the program as that user. */
_Noreturn void identity_exec(char **arguments);

/* workload.c: parsing a SPAWN request and starting its workload */

struct spawn {
  uint64_t lease_boot_ns;
  uint32_t output_credit, control_credit;
  uint8_t flags;
  int nice;
  uint16_t rows, columns;
  const uint8_t *limits;
  uint32_t limit_count, argument_count, variable_count;
  char *cwd, *stdin_path;
  char **arguments, **environment;
  const char *umask, *soft_limits, *output, *error, *cgroup; /* from MOSEY_* variables; NULL if not set */
  struct identity identity;
  const char *session; /* the user name, a newline and the path of mosd-session; NULL: no PAM session */
  void *memory;
};

struct failure {
  int stage, error;
  char reason[128]; /* if empty, strerror(error) is reported */
};

/* Validates a SPAWN payload. With fill_vectors, also allocates arguments and environment, which spawn_free frees. */
bool spawn_parse(uint8_t *payload, size_t size, bool fill_vectors, struct spawn *spawn);
void spawn_free(struct spawn *spawn);
/*
 * Starts a workload with fds as its descriptors 0 to 4. If fds[0] is -1, stdin_path is opened; fds[3] and fds[4] may be
 * -1. Returns the PID, or -1 if the fork failed. Any failure sets failure->stage. With SPAWN_TERMINAL, the caller must
 * lead the terminal's session and have SIGTTOU blocked.
 */
pid_t workload_start(const struct spawn *spawn, const int fds[5], struct failure *failure);
/* The two steps that turn a new process into the workload. workload_exec returns only on failure. */
void workload_prepare(const struct spawn *spawn);
void workload_exec(const struct spawn *spawn, const int fds[5], pid_t warden, volatile struct failure *failure);

/* session.c: workloads that run inside a PAM session */

/* A message from mosd-session, which sends up to two: the PID of the session holder, and a failure to start. */
struct session_report {
  pid_t holder;
  struct failure failure;
};

bool session_is_required(const struct spawn *spawn);
/* A PAM session that is being opened. */
struct pending_session {
  int report_fd, errors_fd;
  bool has_report;
  struct failure failure;
  char path[4096]; /* of mosd-session */
};
/* Like workload_start, but in a PAM session, and without waiting. Closing *hold_fd makes the holder close the session. */
pid_t session_start(const struct frame *frame, const struct spawn *spawn, const int fds[5], struct pending_session *session, int *hold_fd, struct failure *failure);
/* Reads one report once report_fd is readable. Returns false when the program has started or has failed to start. */
bool session_read_report(struct pending_session *session, pid_t *holder);
/* Closes the descriptors, and returns the outcome of the start. */
struct failure session_finish(struct pending_session *session);

/* terminal.c */

/* Opens a pseudo-terminal as this process's controlling terminal. The caller closes both ends, even on failure. */
bool terminal_open(uint16_t rows, uint16_t columns, int *master, int *slave);
bool terminal_resize(int master, uint16_t rows, uint16_t columns);

/* warden.c */

_Noreturn void warden_run(int fd, pid_t keeper, size_t frame_bytes_max);

#endif
