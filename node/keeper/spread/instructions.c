#define _GNU_SOURCE
#include "instructions.h"

#include "calls.h"

#include <string.h>

/* The byte strings are opcodes with a ModRM byte, from volume 2 of Intel's manual. */
#define CONTAINS(opcodes, opcode) (memchr(opcodes, opcode, sizeof opcodes - 1) != NULL)

/* Operand size, lock, repeat, and the segments that have no base. */
static const char PREFIXES[] = "\x66\xf0\xf2\xf3\x26\x2e\x36\x3e";
/* Besides arithmetic: movsxd, imul, arithmetic with a constant, test, xchg, mov, shifts, and the group of neg, mul and div. */
static const char INTEGER[] = "\x63\x69\x6b\x80\x81\x83\x84\x85\x86\x87\x88\x89\x8a\x8b\xc0\xc1\xd0\xd1\xd2\xd3\xf6\xf7";
/* After 0f, besides cmov and set: imul, cmpxchg, movzx, bit tests with a constant, movsx and xadd. */
static const char ESCAPED_INTEGER[] = "\xaf\xb0\xb1\xb6\xb7\xba\xbe\xbf\xc0\xc1";
/* After 0f or a VEX prefix: moves, conversions, comparisons and exact arithmetic. */
static const char VECTOR[] = "\x10\x11\x12\x13\x16\x17\x28\x29\x2a\x2c\x2d\x2e\x2f\x51\x54\x56\x57\x58\x59\x5a\x5c\x5d\x5e\x5f\x6e\x6f\x74\x7e\x7f\xc2\xd6\xef";
/* cpuid, rdtsc and rdtscp, which a copy is not allowed to execute. */
static const char *const QUERIES[] = {"\x0f\xa2", "\x0f\x31", "\x0f\x01\xf9"};

enum { ESCAPE = 0x0f, SHORT_VEX = 0xc5, LONG_VEX = 0xc4, PREFIXES_MAX = 3, REX_BASE = 1, REX_INDEX = 2 };
enum { INTEGER_BYTES = 8, SSE_BYTES = 16, AVX_BYTES = 32, HAS_SIB = 4, NO_INDEX = 4, NO_BASE = 5, REGISTER_MODE = 3 };

struct instruction {
  const uint8_t *modrm;
  unsigned extensions; /* the REX bits */
  size_t operand_bytes_max; /* 0 if the instruction is not on the list */
  bool uses_vectors;
};

static unsigned group_of(uint8_t modrm) { return modrm >> 3 & 7; }

static bool is_integer(uint8_t opcode, uint8_t modrm) {
  bool is_arithmetic = opcode < 0x40 && (opcode & 7) < 4;
  bool stores_constant = (opcode == 0xc6 || opcode == 0xc7) && group_of(modrm) == 0;
  bool counts = (opcode == 0xfe || opcode == 0xff) && group_of(modrm) < 2;
  return is_arithmetic || stores_constant || counts || CONTAINS(INTEGER, opcode);
}

static struct instruction decode_escaped(const uint8_t *opcode, unsigned extensions) {
  bool is_conditional = *opcode >> 4 == 4 || *opcode >> 4 == 9, is_wide_exchange = *opcode == 0xc7 && group_of(opcode[1]) == 1;
  size_t bytes = is_conditional || CONTAINS(ESCAPED_INTEGER, *opcode) ? INTEGER_BYTES : is_wide_exchange || CONTAINS(VECTOR, *opcode) ? SSE_BYTES : 0;
  return (struct instruction){opcode + 1, extensions, bytes, CONTAINS(VECTOR, *opcode)};
}

static struct instruction decode_vex(const uint8_t *code) {
  bool is_long = *code == LONG_VEX, is_first_map = !is_long || (code[1] & 0x1f) == 1;
  const uint8_t *opcode = code + (is_long ? 3 : 2);
  size_t bytes = !is_first_map || !CONTAINS(VECTOR, *opcode) ? 0 : opcode[-1] & 4 ? AVX_BYTES : SSE_BYTES;
  return (struct instruction){opcode + 1, is_long ? ~(unsigned)code[1] >> 5 & 3 : 0, bytes, true};
}

static struct instruction decode(const uint8_t *code) {
  if (*code == SHORT_VEX || *code == LONG_VEX) return decode_vex(code);
  for (int i = 0; i < PREFIXES_MAX && CONTAINS(PREFIXES, *code); i++) code++;
  unsigned extensions = *code >> 4 == 4 ? *code++ : 0;
  if (*code == ESCAPE) return decode_escaped(code + 1, extensions);
  return (struct instruction){code + 1, extensions, is_integer(code[0], code[1]) ? INTEGER_BYTES : 0, false};
}

static uint64_t register_value(const struct user_regs_struct *r, unsigned number) {
  const uint64_t values[] = {r->rax, r->rcx, r->rdx, r->rbx, r->rsp, r->rbp, r->rsi, r->rdi, r->r8, r->r9, r->r10, r->r11, r->r12, r->r13, r->r14, r->r15};
  return values[number];
}

/* Returns 0 for a register, and for an address that is relative to the instruction. */
static uint64_t operand_address(struct instruction instruction, const struct user_regs_struct *registers) {
  const uint8_t *next = instruction.modrm + 1;
  unsigned mode = *instruction.modrm >> 6, base = *instruction.modrm & 7;
  uint64_t address = 0;
  if (mode == REGISTER_MODE || (mode == 0 && base == NO_BASE)) return 0;
  if (base == HAS_SIB) {
    uint8_t sib = *next++;
    unsigned index = group_of(sib) | (instruction.extensions & REX_INDEX ? 8 : 0);
    if (index != NO_INDEX) address = register_value(registers, index) << (sib >> 6);
    base = sib & 7;
  }
  bool has_base = mode != 0 || base != NO_BASE;
  if (has_base) address += register_value(registers, base | (instruction.extensions & REX_BASE ? 8 : 0));
  int32_t displacement = mode == 1 ? (int8_t)*next : 0;
  if (mode == 2 || !has_base) memcpy(&displacement, next, sizeof displacement);
  return address + (uint64_t)(int64_t)displacement;
}

size_t step_size(const struct step *step, const struct space *space) {
  for (size_t i = 0; i < LENGTH(QUERIES); i++)
    if (memcmp(step->code, QUERIES[i], strlen(QUERIES[i])) == 0) return SCALAR_STEP_BYTES;
  struct instruction instruction = decode(step->code);
  uint64_t address = instruction.operand_bytes_max ? operand_address(instruction, &step->registers) : 0;
  if (!address || !space_is_all(space, address, address + instruction.operand_bytes_max, is_home_only)) return 0;
  return instruction.uses_vectors ? sizeof *step : SCALAR_STEP_BYTES;
}
