/*
 * Usage: fuzz SEED COUNT
 * Passes damaged frames through a connection, and those that it accepts to the functions that interpret them. Also
 * compares the model of an address space with an array of pages. The sanitizers report any fault.
 */
#define _GNU_SOURCE
#include "calls.h"
#include "instructions.h"
#include "link.h"

#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { MODEL_PAGES = 64, WORDS_MAX = 512 };
#define BASE (1ULL << 32)

static uint64_t state;
static long accepted[FRAME_KIND_COUNT], planned_calls, planned_steps;

static uint64_t below(uint64_t limit) {
  state = state * 6364136223846793005u + 1442695040888963407u;
  return (state >> 20) % limit;
}

static void require(bool is_true, const char *what) {
  if (!is_true) fail("%s", what);
}

static uint64_t random_word(void) {
  const uint64_t words[] = {0, 0, below(8), below(450), BASE + below(MODEL_PAGES * PAGE_BYTES), BASE + below(MODEL_PAGES) * PAGE_BYTES, -below(5000),
                            1ULL << below(64), ADDRESS_END - below(3) * PAGE_BYTES, state};
  return words[below(LENGTH(words))];
}

static struct region random_region(uint64_t first_page) {
  uint64_t start = BASE + first_page * PAGE_BYTES;
  return (struct region){start, start + (1 + below(MODEL_PAGES - first_page)) * PAGE_BYTES, .protection = (uint16_t)below(2), .kind = (uint16_t)below(KIND_COUNT)};
}

static void append_state(struct bytes *frame, size_t head_size) {
  uint32_t count = (uint32_t)below(4);
  memset(bytes_extend(frame, head_size), 0, head_size);
  ((struct state *)frame->items)->region_count = count;
  for (uint64_t i = 0; i < count; i++) bytes_append(frame, &(struct region){.start = BASE + 2 * i * PAGE_BYTES, .end = BASE + (2 * i + 1) * PAGE_BYTES}, sizeof(struct region));
}

static void append_words(struct bytes *frame, size_t size) {
  for (size_t done = 0; done < size; done += sizeof(uint64_t)) bytes_append(frame, &(uint64_t){random_word()}, MIN(sizeof(uint64_t), size - done));
}

static void build_plausible(enum frame_kind kind, struct bytes *frame) {
  static const size_t SIZES[FRAME_KIND_COUNT] = {[FRAME_FETCH] = 8, [FRAME_DATA] = 100, [FRAME_PAGES] = 8 + PAGE_BYTES, [FRAME_END] = sizeof(struct end),
                                                 [FRAME_CALL] = sizeof(struct call), [FRAME_STEP] = SCALAR_STEP_BYTES,
                                                 [FRAME_REPLY] = sizeof(struct reply), [FRAME_IDLE] = sizeof(struct idle)};
  if (kind == FRAME_HELLO) bytes_append(frame, &(struct hello){.version = PROTOCOL_VERSION, .node = "beta"}, sizeof(struct hello));
  else if (kind == FRAME_VISIT || kind == FRAME_RETURN) append_state(frame, kind == FRAME_VISIT ? sizeof(struct visit) : sizeof(struct state));
  else append_words(frame, SIZES[kind]);
  for (size_t i = 0; kind == FRAME_STEP && i < INSTRUCTION_BYTES_MAX; i++) ((struct step *)frame->items)->code[i] = (uint8_t)below(256);
}

static void damage(struct bytes *frame) {
  for (uint64_t count = below(3); count > 0 && frame->count >= sizeof(uint64_t); count--) {
    uint64_t word = random_word();
    size_t near_end = MIN(frame->count, (size_t)256) / sizeof(uint32_t) - 1;
    memcpy(frame->items + frame->count - sizeof word - below(near_end) * sizeof(uint32_t), &word, below(2) ? sizeof word : sizeof(uint32_t));
  }
  if (below(8) == 0) frame->count = below(frame->count + 1);
  if (below(8) == 0) append_words(frame, below(WORDS_MAX));
}

static void check_regions(const struct state *head, const struct region *regions) {
  struct space space = space_copy(regions, head->region_count);
  EACH(region, space) require(region->start < region->end && space_at(&space, region->start) == region, "accepted regions overlap");
  CLEAR(space);
}

/* The payload is in memory of its exact size, so that a read beyond it is reported. */
static void interpret(enum frame_kind kind, const void *payload, size_t size, const struct space *space) {
  struct plan plan;
  struct step step = {0};
  require(frame_is_valid(kind, payload, size), "the connection has accepted an invalid frame");
  accepted[kind]++;
  if (kind == FRAME_HELLO) require(strlen(((const struct hello *)payload)->node) < NODE_NAME_BYTES, "a name is too long");
  if (kind == FRAME_VISIT) check_regions(payload, (const struct region *)((const struct visit *)payload + 1));
  if (kind == FRAME_RETURN) check_regions(payload, (const struct region *)((const struct state *)payload + 1));
  if (kind == FRAME_STEP) planned_steps += step_size(memcpy(&step, payload, size), space) > 0;
  if (kind != FRAME_CALL || !call_plan(payload, space, &plan)) return;
  size_t scratch_bytes = 0;
  for (size_t i = 0; i < plan.count; i++) scratch_bytes += plan.buffers[i].size + 2 * PAGE_BYTES;
  require(scratch_bytes <= SCRATCH_BYTES && sizeof(struct call) + plan.sent_bytes <= FRAME_BYTES_MAX, "a call's buffers are too large");
  planned_calls++;
}

static void try_frame(const struct space *space) {
  struct bytes frame = {0};
  int sockets[2];
  enum frame_kind kind = (enum frame_kind)below(FRAME_KIND_COUNT);
  build_plausible(kind, &frame);
  damage(&frame);
  struct frame_header header = {below(30) ? (uint32_t)kind : (uint32_t)random_word(), below(30) ? (uint32_t)frame.count : (uint32_t)random_word()};
  require(socketpair(AF_UNIX, SOCK_STREAM, 0, sockets) == 0 && write_all(sockets[1], &header, sizeof header) && write_all(sockets[1], frame.items, frame.count), "no socket");
  close(sockets[1]);
  struct link link = link_open(sockets[0], 10);
  while ((kind = link_receive(&link)) != FRAME_LOST) {
    void *payload = memcpy(allocate(link.in.count), link.in.items, link.in.count);
    interpret(kind, payload, link.in.count, space);
    free(payload);
  }
  link_close(&link);
  CLEAR(frame);
}

/* A page's entry is 0 if it is free, and otherwise describes its region. */
static void change_model(struct space *space, int *pages) {
  struct region region = random_region(below(MODEL_PAGES));
  uint64_t operation = below(3), size = (1 + below(8)) * PAGE_BYTES;
  if (operation == 0) space_put(space, region);
  if (operation == 1) space_remove(space, region.start, region.end);
  if (operation == 2) space_protect(space, region.start, region.end, region.protection);
  for (uint64_t i = 0, address = BASE; i < MODEL_PAGES; i++, address += PAGE_BYTES) {
    const struct region *found = space_at(space, address);
    if (address >= region.start && address < region.end && operation < 2) pages[i] = operation == 0 ? 2 * (region.kind + 1) + region.protection : 0;
    if (address >= region.start && address < region.end && operation == 2 && pages[i]) pages[i] = (pages[i] & ~1) + region.protection;
    require(pages[i] == (found ? 2 * (found->kind + 1) + found->protection : 0), "the model has a wrong region");
  }
  uint64_t expected = 0;
  for (uint64_t i = 0, free_bytes = 0; i < MODEL_PAGES; i++)
    if ((free_bytes = pages[i] ? 0 : free_bytes + PAGE_BYTES) >= size) expected = BASE + (i + 1) * PAGE_BYTES - size;
  require(space_find_free(space, BASE + MODEL_PAGES * PAGE_BYTES, size) == expected, "the model has chosen a wrong address");
}

int main(int count, char **arguments) {
  struct space space = {0};
  int pages[MODEL_PAGES] = {0};
  require(count == 3, "usage: fuzz SEED COUNT");
  state = strtoull(arguments[1], NULL, 10);
  for (long round = strtol(arguments[2], NULL, 10); round > 0; round--) {
    change_model(&space, pages);
    try_frame(&space);
  }
  for (int kind = 0; kind < FRAME_KIND_COUNT; kind++) require(accepted[kind] || kind == FRAME_HEARTBEAT, "no frame of one kind was valid");
  require(planned_calls && planned_steps, "no call or no instruction was on the list");
  CLEAR(space);
  return 0;
}
