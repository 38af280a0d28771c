/* The stream in which a job's memory goes from the source's supervisor to CRIU on the target. direct.h has the overview. */
#ifndef MOSEY_LIVE_TRANSFER_H
#define MOSEY_LIVE_TRANSFER_H

#include <stdint.h>

/* Version 2 has more steps in the partial image (placement.c). A target also accepts the earlier version. */
enum { TRANSFER_VERSION = 2, WINDOWS_MAX = 4096, HUGE_PAGE = 2 << 20 };

/* Starts the stream. The target answers with one byte once CRIU can receive records. */
struct greeting {
  uint32_t version, user, group;
};

enum record_kind {
  RECORD_WINDOW, /* creates the window with this size */
  RECORD_PAGES,  /* is followed by the pages */
  RECORD_DROP,   /* resets the pages to zero */
  RECORD_END,
};

struct record {
  uint32_t kind, window;
  uint64_t offset, size; /* in bytes */
};

/* A carrier's file offset, which means nothing for anonymous memory, names its window and its place in that window. */
enum { TAG_WINDOW_SHIFT = 44 };
#define CARRIER_TAG(window, offset) (((uint64_t)(window) + 1) << TAG_WINDOW_SHIFT | (offset))

/* Holds the descriptors of the stream, of a socket to the supervisor, and of the library. */
#define RECEIVER_VARIABLE "MOSEY_RECEIVER"

#endif
