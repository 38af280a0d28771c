/* Lists, clocks and files in /proc. All functions are thread-safe. */
#ifndef MOSEY_SPREAD_UTIL_H
#define MOSEY_SPREAD_UTIL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/types.h>

#define LENGTH(array) (sizeof(array) / sizeof *(array))
#define MIN(a, b) ({ __typeof__((a) + (b)) one_ = (a), other_ = (b); one_ < other_ ? one_ : other_; })
#define MAX(a, b) ({ __typeof__((a) + (b)) one_ = (a), other_ = (b); one_ > other_ ? one_ : other_; })

#define LIST(type) struct { type *items; size_t count, capacity; }
/* Makes room for at least this many items. */
#define RESERVE(list, wanted) ((list).items = reserve((list).items, &(list).capacity, (wanted), sizeof *(list).items))
/* Returns a pointer to a new, uninitialized last item. */
#define APPEND(list) (RESERVE(list, (list).count + 1), &(list).items[(list).count++])
#define EACH(item, list) for (__typeof__(&*(list).items) item = (list).items; item && item < (list).items + (list).count; item++)
#define CLEAR(list) (free((list).items), (list).items = NULL, (list).count = (list).capacity = 0)

enum { PAGE_BYTES = 4096, MIB = 1 << 20, MICROS_PER_MILLI = 1000, MICROS_PER_SECOND = 1000000, TICK_MILLIS = 25, STATUS_BYTES = 8192 };
enum { FAILURE_STATUS = 125 };

struct bytes {
  uint8_t *items;
  size_t count, capacity;
};

/* These end the program if memory runs out. allocate returns zeroed memory. */
void *allocate(size_t size);
void *reserve(void *items, size_t *capacity, size_t wanted, size_t item_size);
/* Returns the first of the added bytes, which are uninitialized. */
void *bytes_extend(struct bytes *bytes, size_t size);
void bytes_append(struct bytes *bytes, const void *data, size_t size);

__attribute__((format(printf, 1, 2))) void report(const char *format, ...);
__attribute__((format(printf, 1, 2))) _Noreturn void fail(const char *format, ...);

uint64_t page_ceiling(uint64_t address);
bool is_zero(const void *data, size_t size);
bool has_prefix(const char *text, const char *prefix);
bool parse_hex(const char *text, uint8_t *data, size_t size);
/* The text needs two characters per byte, and one more. */
char *format_hex(const uint8_t *data, size_t size, char *text);
bool write_all(int file, const void *data, size_t size);
/* Closes every descriptor from this one on, except the one to keep. Safe between fork and exec. */
void close_from(int first, int kept);
void raise_descriptor_limit(void);

int64_t now_micros(void);
int64_t thread_cpu_micros(void);
/* Returns the CPU time of all threads, or -1 if the process is gone. */
int64_t cpu_micros_of(pid_t process);
/* Interrupts the calling thread's blocking system calls once per tick. Returns a timer for ticks_stop. */
int ticks_start(void);
void ticks_stop(int timer);
void await_tick(void);

/* These use the system calls, whose wrappers would need glibc 2.33. */
bool stat_file(int file, struct stat *result);
bool stat_path(const char *path, struct stat *result);

int proc_open(pid_t process, const char *name, int flags);
/* Returns the text, which is empty if the file cannot be read. */
char *proc_read(pid_t process, const char *name, char *text, size_t size);
/* Returns the number after a label such as "\nRssAnon:", or 0. */
uint64_t field_of(const char *text, const char *label, int base);

struct ids {
  pid_t *items;
  size_t count, capacity;
};

struct ids threads_of(pid_t process);
void add_children_of(pid_t process, pid_t thread, struct ids *children);

#endif
