/*
 * The messages between a deputy and its slot. Both run on x86-64, so a payload is a structure without padding, which may
 * be followed by arrays or data. No message names a process: a connection serves only the visit that the home has begun.
 *
 *   slot: HELLO
 *   home: VISIT
 *   slot: FETCH for each object that the host lacks    home: DATA..., END
 *   slot: LOAD                                         home: PAGES..., END
 *   slot: CALL or STEP, any number of times            home: REPLY
 *   slot: RETURN, PAGES..., END
 *   slot: IDLE, which ends every visit
 *
 * The home may send RECALL or DROP at any time. Both sides send HEARTBEAT when they have nothing else to send.
 */
#ifndef MOSEY_SPREAD_FRAMES_H
#define MOSEY_SPREAD_FRAMES_H

#include "cpu.h"
#include "reasons.h"
#include "space.h"

#include <sys/user.h>

enum { PROTOCOL_VERSION = 1, CALL_DATA_BYTES_MAX = 16 * MIB, FRAME_BYTES_MAX = CALL_DATA_BYTES_MAX + PAGE_BYTES, PIECE_BYTES = 256 << 10 };
enum { NODE_NAME_BYTES = 72, KEY_BYTES = 32, OBJECTS_MAX = 30000, ARGUMENT_COUNT = 6, INSTRUCTION_BYTES_MAX = 15, RSEQ_BYTES = 32, VDSO_CALL_COUNT = 6 };

enum frame_kind {
  FRAME_LOST = -2, /* the connection has failed, or the peer has sent an invalid frame */
  FRAME_NONE = -1, /* no frame has arrived yet */
  FRAME_HELLO,
  FRAME_HEARTBEAT,
  FRAME_VISIT,
  FRAME_FETCH,
  FRAME_DATA,
  FRAME_LOAD,
  FRAME_PAGES,
  FRAME_END,
  FRAME_CALL,
  FRAME_STEP,
  FRAME_REPLY,
  FRAME_RECALL, /* asks for a return */
  FRAME_DROP,   /* the process has died, so nothing needs to return */
  FRAME_RETURN,
  FRAME_IDLE,
  FRAME_KIND_COUNT
};

struct frame_header {
  uint32_t kind, size;
};

/* Later versions must keep the first two fields. */
struct hello {
  uint64_t version;
  char node[NODE_NAME_BYTES];
  uint64_t memory_bytes;
  struct cpu cpu;
};

/* A range of a file, or a chunk of inherited memory. Equal keys mean equal contents. */
struct object {
  uint8_t key[KEY_BYTES];
  uint64_t size;
};

enum position {
  AT_INSTRUCTION,
  BEFORE_CALL, /* at a system call instruction, whose execution has begun */
  AFTER_CALL,  /* in the kernel, with a result that may ask for a restart */
  POSITION_COUNT
};

/* The state that changes during a visit. RETURN is this, followed by the regions. */
struct state {
  struct user_regs_struct registers;
  struct vectors vectors;
  uint64_t program_break, lowest_break;
  uint32_t position, region_count;
};

/* Followed by the regions, and then the objects. */
struct visit {
  struct state state;
  uint8_t run[KEY_BYTES]; /* equal for all slots of one command */
  uint64_t process_id, thread_id;
  uint64_t stack_limit, mapping_bytes_max;
  uint64_t robust_list, rseq_address;
  uint8_t rseq[RSEQ_BYTES];
  uint64_t vdso_entries[VDSO_CALL_COUNT];
  uint64_t replay_count; /* if not 0, the copy returns after this many replies, and no earlier */
  uint32_t object_count;
  uint32_t has_idle_threads;
};

/* Followed by the contents of the buffers that the call reads. */
struct call {
  uint64_t number, arguments[ARGUMENT_COUNT];
  uint32_t string_sizes[ARGUMENT_COUNT];
};

/* The vectors are sent only if the instruction uses them. */
struct step {
  struct user_regs_struct registers;
  uint8_t code[INSTRUCTION_BYTES_MAX + 1];
  struct vectors vectors;
};

enum { SCALAR_STEP_BYTES = offsetof(struct step, vectors) };

/* Followed by the buffers that a call has written, a struct mapped for mmap, or the struct step after the instruction. */
struct reply {
  int64_t result;
  uint32_t busy_micros; /* spent in the call itself */
  uint16_t is_executed;
  uint16_t return_reason; /* if set, the copy returns before its next instruction */
};

struct mapped {
  struct region region;
  struct object object;
};

struct end {
  uint64_t is_complete;
};

struct idle {
  uint64_t cpu_micros;
  uint64_t detail; /* the number of the call or signal that ended the visit */
  uint32_t reason, is_slot_ending;
};

/* FETCH is the index of an object. PAGES is an address, followed by whole pages. Both numbers have 64 bits. */

bool frame_header_is_valid(struct frame_header header);
/* Checks everything that does not depend on earlier frames. The data is aligned to 8 bytes. */
bool frame_is_valid(enum frame_kind kind, const void *data, size_t size);
bool region_is_valid(const struct region *region, size_t object_count);

#endif
