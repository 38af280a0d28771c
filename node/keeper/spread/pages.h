/* Finds and sends the pages of a stopped process that no file holds. Both directions use this code. */
#ifndef MOSEY_SPREAD_PAGES_H
#define MOSEY_SPREAD_PAGES_H

#include "link.h"
#include "tracee.h"

enum { CHUNK_BYTES = 2 * MIB, CHUNK_PAGES = CHUNK_BYTES / PAGE_BYTES };

enum page_state {
  PAGE_ABSENT, /* zero, or as in its file */
  PAGE_GUARD,
  PAGE_OWN,
  PAGE_SHARED /* private, but not yet copied after a fork */
};

/* Describes up to CHUNK_PAGES pages. */
bool pages_read_states(struct tracee *tracee, uint64_t start, uint64_t end, enum page_state *states);
/* Visits each run of own or shared pages in pieces of at most PIECE_BYTES, until the action returns false. */
bool pages_each_run(struct tracee *tracee, const struct region *region, bool (*action)(void *context, uint64_t start, uint64_t end), void *context);
/* Sends PAGES frames and their END. Inherited chunks are sent as objects instead, so only a copy sends its changes to them. */
bool pages_send(struct tracee *tracee, const struct space *space, bool is_copy, struct link *link);

#endif
