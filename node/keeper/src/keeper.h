/* What the files of mosd-keeper share. The protocol is described in mosd-keeper.c. */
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
  CHUNK_BYTES = 64 * 1024,          /* at most this much of a body's output in one frame */
  FRAME_BYTES_MAX = 4 * 1024 * 1024, /* ceiling of what hello may ask for */
  INPUT_WINDOW_BYTES = 256 * 1024,  /* stdin and control input a daemon may send ahead, each */
  CREDIT_BYTES_MAX = 64 * 1024 * 1024,
  FIRST_FREE_FD = 10,               /* 0..9 are held, so that dup2 onto 0..4 never meets a live one */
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

enum stream { STREAM_STDIN = 0, STREAM_STDOUT = 1, STREAM_STDERR = 2, STREAM_CONTROL = 3 };

enum spawn_flag { SPAWN_STDIN_PIPE = 1, SPAWN_CONTROL = 2, SPAWN_TERMINAL = 4, SPAWN_SEPARATE_STDERR = 8 };

/* Where a spawn failed; numbers are part of the protocol. */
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

/* Among the limits of a spawn; a keeper that knows none of them refuses to set them, and starts nothing as somebody else. */
enum { LIMIT_USER = 128, LIMIT_GROUP = 129 };

enum signal_scope { SCOPE_GROUP = 0, SCOPE_TREE = 1 };

/* frames.c: buffers, frames, numbers in network order */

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
/* 1: a frame; 0: none complete yet; -1: a header that promises more than size_max. */
int channel_next(struct channel *channel, struct frame *frame, size_t size_max);
void channel_send(struct channel *channel, uint8_t type, uint64_t workload, const void *payload, size_t size);
/* Adds the header of a frame whose payload the caller appends to channel->out next. */
void channel_header(struct channel *channel, uint8_t type, uint64_t workload, size_t size);
/* False when the other end is gone. */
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

/* tree.c: who descends from whom, and ending them */

struct process {
  pid_t pid, parent;
  char state;
  bool selected;
  bool exiting; /* it has called exit or was killed, and is being taken apart */
  uint64_t cpu_ticks;
  uint64_t rss_pages;
};

/* All processes of the machine, in the order of their ids. The array is reused by the next call. */
size_t tree_scan(struct process **processes);
/* Marks the descendants of root, without those in spared and what hangs below them. */
size_t tree_select(struct process *processes, size_t count, pid_t root, const pid_t *excluded, size_t excluded_count);
/* Sends SIGSTOP until a scan finds none of them awake; returns how many there are. */
size_t tree_freeze(pid_t root, const pid_t *excluded, size_t excluded_count);
/* Freezes, then kills; returns how many of them were not dead yet. */
size_t tree_kill(pid_t root, const pid_t *excluded, size_t excluded_count);
void tree_signal(pid_t root, int number);
/* How many children root has, without this one and those that are just ending; busy: whether one may be about to. */
uint32_t tree_count_children(pid_t root, pid_t excluded, bool *busy);
/* Whether it has ended, or is just ending. */
bool is_exiting(pid_t pid);

/* identity.c: becoming another user */

struct identity {
  bool switches_user; /* else it stays who we are */
  uid_t user;
  gid_t group;
  const char *groups; /* all others that it belongs to, by number, with spaces between them; NULL: none */
};

/* Keys that the kernel keeps for whom we are stay behind. */
void identity_detach_keyring(void);
/* For good, with all the rights of that user and none of ours; 0 or an errno. */
int identity_switch(const struct identity *identity);
/* `mosd-keeper as USER GROUP GROUPS DIRECTORY PROGRAM ARGUMENT...`: runs the program in place of this one. */
_Noreturn void identity_exec(char **arguments);

/* body.c: one spawn request, and starting it */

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
  const char *umask, *soft_limits, *output, *error, *cgroup; /* from variables that are the keeper's; NULL: as it is */
  struct identity identity;
  const char *session; /* NULL: none is opened for it; else its user's name, a line's end, and mosd-session */
  void *memory;
};

struct failure {
  int stage, error;
  char reason[128]; /* "": the error's own words */
};

/* Checks every bound. With fill_vectors it also sets arguments and variables (spawn_free releases them). */
bool spawn_parse(uint8_t *payload, size_t size, bool fill_vectors, struct spawn *spawn);
void spawn_free(struct spawn *spawn);
/* fds: what becomes 0 (or -1: stdin_path), 1, 2, 3 and 4 (or -1). Returns the pid, or -1 with failure set. With a
 * terminal the caller must lead the session that this controls, and have SIGTTOU blocked. */
pid_t workload_start(const struct spawn *spawn, const int fds[5], struct failure *failure);
/* What a new process does to become it, in two parts; the second returns only if it failed. */
void workload_prepare(const struct spawn *spawn);
void workload_exec(const struct spawn *spawn, const int fds[5], pid_t warden, volatile struct failure *failure);

/* session.c: bodies whose user has a session of the machine (PAM) as long as they run */

/* What mosd-session tells, once or twice: who holds the session; and why it was not started. */
struct session_report {
  pid_t holder;
  struct failure failure;
};

bool session_is_required(const struct spawn *spawn);
/* As body_start, for this frame. The session ends when *hold is closed; *holder ends then. */
pid_t session_start(const struct frame *frame, const struct spawn *spawn, const int fds[5], pid_t *holder, int *hold_fd, struct failure *failure);

/* terminal.c */

/* Makes a terminal that controls the session of this process. Sets what was opened also where it fails. */
bool terminal_open(uint16_t rows, uint16_t columns, int *master, int *slave);
bool terminal_resize(int master, uint16_t rows, uint16_t columns);

/* warden.c */

_Noreturn void warden_run(int fd, pid_t keeper, size_t frame_bytes_max);

#endif
