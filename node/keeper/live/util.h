/* Small helpers for mosd-live: growable arrays, text in image files, and messages. */
#ifndef MOSEY_LIVE_UTIL_H
#define MOSEY_LIVE_UTIL_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/types.h>
#include <time.h>

/* Headers older than Linux 5.9 lack these numbers. */
#ifndef SYS_rseq
#define SYS_rseq 334
#endif
#ifndef SYS_pidfd_open
#define SYS_pidfd_open 434
#endif
#ifndef SYS_close_range
#define SYS_close_range 436
#endif
#ifndef SYS_pidfd_getfd
#define SYS_pidfd_getfd 438
#endif
#ifndef SYS_epoll_pwait2
#define SYS_epoll_pwait2 441
#endif

enum { PAGE = 4096, NANOS_PER_SECOND = 1000000000, NANOS_PER_MILLI = 1000000 };

#define LENGTH(array) (sizeof(array) / sizeof *(array))
#define LIST(type) \
  struct {         \
    type *items;   \
    size_t count;  \
  }
/* Appends a zeroed item to a LIST and evaluates to its address. */
#define APPEND(list) ((list).items = grow((list).items, (list).count, sizeof *(list).items), &(list).items[(list).count++])
#define CLEAR(list) (free((list).items), (list).items = NULL, (list).count = 0)
#define EACH(item, list) for (__typeof__(&*(list).items) item = (list).items; item && item < (list).items + (list).count; item++)

/* The allocating functions abort the process when memory runs out, like the kernel's OOM killer would. */
void *grow(void *items, size_t count, size_t item_size);
void *allocate(size_t size);
char *duplicate(const char *text);

/* A small set of strings, which it owns. */
struct strings {
  char **items;
  size_t count;
};

void strings_add(struct strings *strings, const char *text);
void strings_clear(struct strings *strings);

/* Formats a message or a path. The result stays valid for the next 15 calls. */
const char *format(const char *pattern, ...) __attribute__((format(printf, 1, 2)));

/* Writes to an existing file, such as one in /proc. */
bool write_text(const char *path, const char *text);

bool starts_with(const char *text, const char *prefix);
/* Whether the path is the directory or is inside it. */
bool is_below(const char *path, const char *directory);
bool is_below_any(const char *path, const struct strings *directories);
bool contains_any(const char *directory, const struct strings *paths);
/* Whether the path is in /proc or /sys. */
bool is_kernel_path(const char *path);
int64_t nanos(struct timespec time);
int64_t now_ns(clockid_t clock);

/* Connects to a Unix stream socket. Returns the descriptor, or -1. */
int connect_socket(const char *path);

bool copy_file(const char *from, const char *to);
/* These delete as much as they can, also in read-only directories. They follow no links and stay on one file system. */
void remove_tree(const char *path);
bool is_file_in_use(const char *path);
void remove_contents(const char *path);

/* Writes a space and then the bytes as one word: spaces, control characters and '%' become %XX. */
void write_word(FILE *file, const char *bytes, size_t size);
/* Decodes such a word in place and returns its size. */
size_t decode_word(char *word);
/* Writes a line that ends with the text as one word. */
void write_note(FILE *file, const char *start, const char *text);
/* Returns a decoded copy. */
char *read_word(char *word);

#endif
