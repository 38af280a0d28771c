/*
 * The model of a process's address space, as pure functions. A slot chooses all new addresses from it, so a copy behaves
 * the same on every kernel, and the home can later give the process the same layout.
 */
#ifndef MOSEY_SPREAD_SPACE_H
#define MOSEY_SPREAD_SPACE_H

#include "util.h"

#define ADDRESS_END ((1ULL << 47) - PAGE_BYTES)
/* The deputy holds the buffers of a call here, and the copy has its system call instruction here. */
#define SCRATCH_START (1ULL << 40)
enum { SCRATCH_BYTES = 32 * MIB, REGIONS_MAX = 60000 };

enum region_kind {
  KIND_ANONYMOUS,
  KIND_INHERITED, /* anonymous memory that is unchanged since a fork; the copies on one host share it */
  KIND_PRIVATE_FILE,
  KIND_CONSTANT_FILE, /* a shared mapping of a file that nobody writes */
  KIND_HOME_ONLY,     /* absent from the copy, so that every access faults */
  KIND_COUNT
};

enum region_origin {
  ORIGIN_DEPARTURE,
  ORIGIN_FORWARDED, /* the deputy has mapped it during the visit */
  ORIGIN_FRESH,     /* the deputy does not have it yet */
  ORIGIN_COUNT
};

enum region_flag {
  FLAG_STACK = 1,
  FLAG_HEAP = 2,
  FLAG_SPECIAL = 4, /* has properties that the model lacks, so only the process itself may change it */
  FLAG_NO_RESERVE = 8,
  FLAG_MAY_HAVE_PAGES = 16, /* it has private pages, or has been writable */
  FLAG_LAZY_FREE = 32,      /* the home's kernel may discard pages until they are written again */
};

struct region {
  uint64_t start, end;
  uint64_t offset;  /* of the start, within the object */
  uint32_t object;  /* the index of the file or inherited chunk that holds the contents */
  uint32_t mapping; /* equal in the parts of one mmap call */
  uint16_t protection, kind, origin, flags;
};

/* Sorted, and without overlaps. */
struct space {
  struct region *items;
  size_t count, capacity;
};

bool has_object(const struct region *region);
bool is_private(const struct region *region);

struct space space_copy(const struct region *regions, size_t count);
/* Returns the first region that ends above the address, or NULL. */
struct region *space_next(const struct space *space, uint64_t address);
struct region *space_at(const struct space *space, uint64_t address);
bool space_is_free(const struct space *space, uint64_t start, uint64_t end);
/* Whether the range has no gaps, and each of its regions passes the test. */
bool space_is_all(const struct space *space, uint64_t start, uint64_t end, bool (*test)(const struct region *));
bool space_has_any(const struct space *space, uint64_t start, uint64_t end, bool (*test)(const struct region *));
/* Returns the highest free range that ends at or below the ceiling, or 0. */
uint64_t space_find_free(const struct space *space, uint64_t ceiling, uint64_t size);

void space_remove(struct space *space, uint64_t start, uint64_t end);
/* Replaces everything in the region's range. */
void space_put(struct space *space, struct region region);
/* Returns the part of the region that lies in the range. */
struct region region_part(struct region region, uint64_t start, uint64_t end);
void space_protect(struct space *space, uint64_t start, uint64_t end, int protection);

#endif
