#include "frames.h"

#include <string.h>
#include <sys/mman.h>

enum { ALL_FLAGS = 2 * FLAG_LAZY_FREE - 1 };

bool frame_header_is_valid(struct frame_header header) { return header.kind < FRAME_KIND_COUNT && header.size <= FRAME_BYTES_MAX; }

static bool is_page_range(uint64_t start, uint64_t end) { return start < end && end <= ADDRESS_END && (start | end) % PAGE_BYTES == 0; }

bool region_is_valid(const struct region *region, size_t object_count) {
  if (!is_page_range(region->start, region->end) || region->kind >= KIND_COUNT || region->origin >= ORIGIN_COUNT) return false;
  if (region->protection & ~(PROT_READ | PROT_WRITE | PROT_EXEC) || region->flags & ~ALL_FLAGS) return false;
  if (region->origin == ORIGIN_FRESH && region->kind != KIND_ANONYMOUS) return false;
  return !has_object(region) || (region->object < object_count && region->offset % PAGE_BYTES == 0 && region->offset < ADDRESS_END);
}

static bool is_valid_state(const struct state *state, const struct region *regions, size_t object_count) {
  if (state->position >= POSITION_COUNT || state->lowest_break > state->program_break || state->program_break >= ADDRESS_END) return false;
  for (size_t i = 0; i < state->region_count; i++)
    if (!region_is_valid(&regions[i], object_count) || (i > 0 && regions[i - 1].end > regions[i].start)) return false;
  return true;
}

static bool is_valid_visit(const struct visit *visit, size_t size) {
  if (size < sizeof *visit || visit->state.region_count > REGIONS_MAX || visit->object_count > OBJECTS_MAX) return false;
  size_t expected = sizeof *visit + visit->state.region_count * sizeof(struct region) + visit->object_count * sizeof(struct object);
  return size == expected && is_valid_state(&visit->state, (const struct region *)(visit + 1), visit->object_count);
}

static bool is_valid_return(const struct state *state, size_t size) {
  if (size < sizeof *state || state->region_count > REGIONS_MAX) return false;
  return size == sizeof *state + state->region_count * sizeof(struct region) && is_valid_state(state, (const struct region *)(state + 1), OBJECTS_MAX);
}

/* The name is printed, and sent to the broker as one word. */
static bool is_valid_hello(const struct hello *hello, size_t size) {
  if (size < offsetof(struct hello, memory_bytes) || !memchr(hello->node, 0, sizeof hello->node)) return false;
  size_t length = strspn(hello->node, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-");
  return length > 0 && !hello->node[length] && (hello->version != PROTOCOL_VERSION || size == sizeof *hello);
}

static bool is_valid_pages(const uint64_t *address, size_t size) {
  return size > sizeof *address && size - sizeof *address <= PIECE_BYTES && is_page_range(*address, *address + size - sizeof *address);
}

bool frame_is_valid(enum frame_kind kind, const void *data, size_t size) {
  switch (kind) {
    case FRAME_HELLO: return is_valid_hello(data, size);
    case FRAME_VISIT: return is_valid_visit(data, size);
    case FRAME_FETCH: return size == sizeof(uint64_t);
    case FRAME_DATA: return size > 0 && size <= PIECE_BYTES;
    case FRAME_PAGES: return is_valid_pages(data, size);
    case FRAME_END: return size == sizeof(struct end);
    case FRAME_CALL: return size >= sizeof(struct call);
    case FRAME_STEP: return size == SCALAR_STEP_BYTES || size == sizeof(struct step);
    case FRAME_REPLY: return size >= sizeof(struct reply) && ((const struct reply *)data)->return_reason < REASON_COUNT;
    case FRAME_RETURN: return is_valid_return(data, size);
    case FRAME_IDLE: return size == sizeof(struct idle) && ((const struct idle *)data)->reason < REASON_COUNT;
    case FRAME_HEARTBEAT:
    case FRAME_LOAD:
    case FRAME_RECALL:
    case FRAME_DROP: return size == 0;
    case FRAME_LOST:
    case FRAME_NONE:
    case FRAME_KIND_COUNT: break;
  }
  return false;
}
