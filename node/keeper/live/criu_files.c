/*
 * Edits CRIU's images of files, threads and mappings before a restore. CRIU's --inherit-fd is no substitute: it
 * gives all descriptors of a path one shared position.
 *
 * Each image has two magic numbers, followed by protobuf messages that are each preceded by their size.
 */
#define _GNU_SOURCE
#include "direct.h"
#include "live.h"

#include <dirent.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

enum { MAGIC_BYTES = 8, MESSAGE_BYTES_MAX = 64 << 20 };
enum { VARINT = 0, BYTES = 2 };
/* Field numbers, from CRIU's images/fdinfo.proto and images/regfile.proto. */
enum { FILE_ENTRY_REGULAR = 3, REGULAR_NAME = 6, REGULAR_SIZE = 8 };
enum { DESCRIPTOR_LABEL = 5 };
/* From images/core.proto and images/creds.proto. */
enum { CORE_PROCESS = 3, PROCESS_BLOCKED_SIGNALS = 5, THREAD_BLOCKED_SIGNALS = 6 };
enum { CORE_THREAD = 5, THREAD_CREDENTIALS = 10, CREDENTIALS_GROUPS = 14, CREDENTIALS_LABEL = 15, CREDENTIALS_SOCKET_LABEL = 16 };

struct edit {
  char *path;
  char *new_path; /* NULL: keep the path, but accept any size */
};

struct field {
  uint64_t number;
  const uint8_t *start, *content, *end;
};

static LIST(struct edit) edits;

void criu_accept_any_size(const char *path) { *APPEND(edits) = (struct edit){duplicate(path), NULL}; }

void criu_redirect(const char *path, const char *new_path) { *APPEND(edits) = (struct edit){duplicate(path), duplicate(new_path)}; }

uint64_t read_varint(const uint8_t **cursor, const uint8_t *end) {
  uint64_t value = 0;
  for (int shift = 0; *cursor < end && shift < 64; shift += 7) {
    uint8_t byte = *(*cursor)++;
    value |= (uint64_t)(byte & 127) << shift;
    if (!(byte & 128)) break;
  }
  return value;
}

static void write_varint(FILE *out, uint64_t value) {
  for (; value > 127; value >>= 7) fputc((int)(value & 127) | 128, out);
  fputc((int)value, out);
}

size_t encode_varint_fields(const uint64_t *values, size_t count, uint8_t *message) {
  size_t size = 0;
  for (size_t i = 0; i < count; i++) {
    uint64_t value = values[i];
    message[size++] = (uint8_t)((i + 1) << 3 | VARINT);
    for (; value > 127; value >>= 7) message[size++] = (uint8_t)(value | 128);
    message[size++] = (uint8_t)value;
  }
  return size;
}

static void write_bytes_field(FILE *out, uint64_t number, const void *content, size_t size) {
  write_varint(out, number << 3 | BYTES);
  write_varint(out, size);
  fwrite(content, 1, size, out);
}

/* Reads the field that starts at field->end. The messages of interest have only varints and byte strings. */
static bool next_field(struct field *field, const uint8_t *end) {
  const uint8_t *cursor = field->start = field->end;
  if (cursor >= end) return false;
  uint64_t key = read_varint(&cursor, end), value = read_varint(&cursor, end);
  if ((key & 7) != VARINT && ((key & 7) != BYTES || value > (uint64_t)(end - cursor))) return false;
  field->number = key >> 3;
  field->content = cursor;
  field->end = (key & 7) == BYTES ? cursor + value : cursor;
  return true;
}

static bool find_field(const uint8_t *start, const uint8_t *end, uint64_t number, struct field *field) {
  field->end = start;
  while (next_field(field, end))
    if (field->number == number) return true;
  return false;
}

static uint64_t number_in(const struct field *message, uint64_t number) {
  struct field field;
  if (!find_field(message->content, message->end, number, &field)) return 0;
  read_varint(&field.start, field.end);
  return read_varint(&field.start, field.end);
}

static const struct edit *edit_for(const struct field *regular) {
  struct field name;
  if (!find_field(regular->content, regular->end, REGULAR_NAME, &name)) return NULL;
  size_t size = (size_t)(name.end - name.content);
  EACH(edit, edits) {
    if (strlen(edit->path) == size && memcmp(edit->path, name.content, size) == 0) return edit;
  }
  return NULL;
}

/* Writes a message with one field replaced by this content, or removed if the content is NULL. */
static void write_replacing(FILE *out, const uint8_t *start, const uint8_t *end, uint64_t number, const void *content, size_t size) {
  struct field field;
  if (!find_field(start, end, number, &field)) field.start = field.end = end;
  fwrite(start, 1, (size_t)(field.start - start), out);
  if (content) write_bytes_field(out, number, content, size);
  fwrite(field.end, 1, (size_t)(end - field.end), out);
}

static void write_entry(FILE *out, const uint8_t *entry, uint32_t size) {
  struct field regular;
  const struct edit *edit = find_field(entry, entry + size, FILE_ENTRY_REGULAR, &regular) ? edit_for(&regular) : NULL;
  char *inner = NULL, *outer = NULL;
  size_t inner_size = 0, outer_size = 0;
  FILE *buffer;
  if (edit && (buffer = open_memstream(&inner, &inner_size))) {
    write_replacing(buffer, regular.content, regular.end, edit->new_path ? REGULAR_NAME : REGULAR_SIZE, edit->new_path,
                    edit->new_path ? strlen(edit->new_path) : 0);
    fclose(buffer);
  }
  if (inner && (buffer = open_memstream(&outer, &outer_size))) {
    write_replacing(buffer, entry, entry + size, FILE_ENTRY_REGULAR, inner, inner_size);
    fclose(buffer);
    entry = (const uint8_t *)outer;
    size = (uint32_t)outer_size;
  }
  fwrite(&size, sizeof size, 1, out);
  fwrite(entry, 1, size, out);
  free(inner);
  free(outer);
}

/* Copies a message, and omits the fields in a bit mask from the nested message at the path, which ends with 0. The caller frees the copy. */
static char *copy_without(const uint8_t *start, const uint8_t *end, const uint64_t *path, uint64_t fields, size_t *size) {
  char *copy = NULL;
  FILE *out = open_memstream(&copy, size);
  if (!out) abort();
  struct field field = {.end = start};
  while (next_field(&field, end)) {
    if (*path && field.number == *path) {
      size_t inner_size;
      char *inner = copy_without(field.content, field.end, path + 1, fields, &inner_size);
      write_bytes_field(out, field.number, inner, inner_size);
      free(inner);
    } else if (*path || field.number >= 64 || !(fields >> field.number & 1)) {
      fwrite(field.start, 1, (size_t)(field.end - field.start), out);
    }
  }
  fwrite(field.start, 1, (size_t)(end - field.start), out);
  fclose(out);
  return copy;
}

static void write_without(FILE *out, const uint8_t *entry, uint32_t size, const uint64_t *path, uint64_t fields) {
  size_t copy_size;
  char *copy = copy_without(entry, entry + size, path, fields, &copy_size);
  size = (uint32_t)copy_size;
  fwrite(&size, sizeof size, 1, out);
  fwrite(copy, 1, size, out);
  free(copy);
}

static bool rewrite(const char *images, const char *name, void (*write_edited)(FILE *, const uint8_t *, uint32_t)) {
  uint8_t magic[MAGIC_BYTES];
  FILE *in = fopen(format("%s/%s", images, name), "re"), *out = fopen(format("%s/edited", images), "we");
  bool is_done = in && out && fread(magic, sizeof magic, 1, in) == 1 && fwrite(magic, sizeof magic, 1, out) == 1;
  for (uint32_t size; is_done && fread(&size, sizeof size, 1, in) == 1;) {
    uint8_t *entry = allocate(size <= MESSAGE_BYTES_MAX ? size : 0);
    is_done = size <= MESSAGE_BYTES_MAX && fread(entry, 1, size, in) == size;
    if (is_done) write_edited(out, entry, size);
    free(entry);
  }
  if (in) fclose(in);
  if (out && (ferror(out) | fclose(out))) is_done = false;
  /* Renaming over an existing file would make ext4 write it out, which lengthens the pause. */
  return is_done && unlink(format("%s/%s", images, name)) == 0 && rename(format("%s/edited", images), format("%s/%s", images, name)) == 0;
}

bool criu_apply_edits(const char *images) {
  bool is_done = !edits.count || rewrite(images, "files.img", write_entry);
  EACH(edit, edits) free(edit->path), free(edit->new_path);
  CLEAR(edits);
  return is_done;
}

/*
 * Appends a mask that blocks all signals, which CRIU uses because Protobuf keeps the last value of a duplicate field.
 * The thread's own mask stays first, where a second restore from the same image finds it.
 */
static void write_blocking_signals(FILE *out, const uint8_t *start, const uint8_t *end, pid_t thread) {
  struct field part;
  bool is_leader = find_field(start, end, CORE_PROCESS, &part);
  if (!is_leader && !find_field(start, end, CORE_THREAD, &part)) {
    fwrite(start, 1, (size_t)(end - start), out);
    return;
  }
  uint64_t number = is_leader ? PROCESS_BLOCKED_SIGNALS : THREAD_BLOCKED_SIGNALS;
  signal_masks_add(thread, number_in(&part, number));
  fwrite(start, 1, (size_t)(part.start - start), out);
  write_varint(out, part.number << 3 | BYTES);
  write_varint(out, (uint64_t)(part.end - part.content) + VARINT_FIELD_BYTES_MAX);
  fwrite(part.content, 1, (size_t)(part.end - part.content), out);
  write_varint(out, number << 3 | VARINT);
  write_varint(out, UINT64_MAX);
  fwrite(part.end, 1, (size_t)(end - part.end), out);
}

static uint64_t inherited_fields;
static pid_t edited_thread;

static void write_core(FILE *out, const uint8_t *entry, uint32_t size) {
  char *blocking = NULL;
  size_t blocking_size = 0;
  FILE *buffer = open_memstream(&blocking, &blocking_size);
  if (!buffer) abort();
  write_blocking_signals(buffer, entry, entry + size, edited_thread);
  fclose(buffer);
  write_without(out, (const uint8_t *)blocking, (uint32_t)blocking_size, (uint64_t[]){CORE_THREAD, THREAD_CREDENTIALS, 0}, inherited_fields);
  free(blocking);
}

/* Under SELinux, CRIU would create each socket with its old label. */
static void write_descriptor(FILE *out, const uint8_t *entry, uint32_t size) { write_without(out, entry, size, (uint64_t[]){0}, 1 << DESCRIPTOR_LABEL); }

static int has_credentials(const struct dirent *entry) { return starts_with(entry->d_name, "core-") || starts_with(entry->d_name, "fdinfo-"); }

/* CRIU neither compares security modules nor sets a label if a thread's image has none (criu/lsm.c, criu/cr-restore.c). */
bool criu_prepare_threads(const char *images, bool keeps_groups) {
  struct dirent **entries;
  int count = scandir(images, &entries, has_credentials, NULL);
  if (count < 0) return false;
  inherited_fields = 1 << CREDENTIALS_LABEL | 1 << CREDENTIALS_SOCKET_LABEL | (keeps_groups ? 0 : 1 << CREDENTIALS_GROUPS);
  bool is_done = true;
  for (int i = 0; i < count; i++) {
    bool is_core = sscanf(entries[i]->d_name, "core-%d", &edited_thread) == 1;
    is_done = is_done && rewrite(images, entries[i]->d_name, is_core ? write_core : write_descriptor);
    free(entries[i]);
  }
  free(entries);
  return is_done;
}

/* ---- mappings ---- */

/* From images/mm.proto, images/vma.proto and criu/include/image.h. */
enum { MEMORY_MAPPING = 14, MAPPING_START = 1, MAPPING_END = 2, MAPPING_PROTECTION = 5, MAPPING_FLAGS = 6, MAPPING_STATUS = 7 };
enum { REGULAR = 1, FILE_PRIVATE = 1 << 6, ANONYMOUS_PRIVATE = 1 << 9, AIO_RING = 1 << 13 };

#define USER_ADDRESS_END (1ULL << 47)

struct mapping_edit {
  uint64_t address;
  bool makes_writable;
};

static LIST(struct mapping_edit) mapping_edits;

void criu_relax_mapping(uint64_t address, bool makes_writable) {
  bool is_known = mapping_edits.count && mapping_edits.items[mapping_edits.count - 1].address == address;
  if (!is_known) APPEND(mapping_edits)->address = address;
  mapping_edits.items[mapping_edits.count - 1].makes_writable |= makes_writable;
}

/* Protobuf keeps the last value of a duplicate field. */
static void write_relaxed_mapping(FILE *out, const struct field *mapping, bool makes_writable) {
  char *content = NULL;
  size_t size = 0;
  FILE *buffer = open_memstream(&content, &size);
  if (!buffer) abort();
  fwrite(mapping->content, 1, (size_t)(mapping->end - mapping->content), buffer);
  write_varint(buffer, MAPPING_PROTECTION << 3 | VARINT);
  write_varint(buffer, makes_writable ? PROT_READ | PROT_WRITE : number_in(mapping, MAPPING_PROTECTION));
  write_varint(buffer, MAPPING_FLAGS << 3 | VARINT);
  write_varint(buffer, number_in(mapping, MAPPING_FLAGS) & ~(uint64_t)MAP_LOCKED);
  fclose(buffer);
  write_bytes_field(out, MEMORY_MAPPING, content, size);
  free(content);
}

static void write_relaxed_memory(FILE *out, const uint8_t *entry, uint32_t size) {
  char *memory = NULL;
  size_t memory_size = 0, next = 0;
  FILE *buffer = open_memstream(&memory, &memory_size);
  if (!buffer) abort();
  struct field field = {.end = entry};
  while (next_field(&field, entry + size)) {
    bool is_edited = field.number == MEMORY_MAPPING && next < mapping_edits.count && number_in(&field, MAPPING_START) == mapping_edits.items[next].address;
    if (is_edited) write_relaxed_mapping(buffer, &field, mapping_edits.items[next++].makes_writable);
    else fwrite(field.start, 1, (size_t)(field.end - field.start), buffer);
    while (field.number == MEMORY_MAPPING && next < mapping_edits.count && mapping_edits.items[next].address < number_in(&field, MAPPING_END)) next++;
  }
  fwrite(field.start, 1, (size_t)(entry + size - field.start), buffer);
  fclose(buffer);
  size = (uint32_t)memory_size;
  fwrite(&size, sizeof size, 1, out);
  fwrite(memory, 1, size, out);
  free(memory);
}

bool criu_apply_mapping_edits(const char *images, pid_t pid) {
  char name[32];
  snprintf(name, sizeof name, "mm-%d.img", pid);
  bool is_done = !mapping_edits.count || rewrite(images, name, write_relaxed_memory);
  CLEAR(mapping_edits);
  return is_done;
}

static struct carrier *added_carriers;
static size_t added_count;

static void write_mapping(FILE *out, uint64_t from, uint64_t to, uint64_t offset) {
  const uint64_t values[] = {from, to, offset, 0, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, REGULAR | ANONYMOUS_PRIVATE, 0};
  uint8_t message[LENGTH(values) * VARINT_FIELD_BYTES_MAX];
  write_bytes_field(out, MEMORY_MAPPING, message, encode_varint_fields(values, LENGTH(values), message));
}

struct gap {
  const uint8_t *position; /* in the image */
  uint64_t from, to;
  uint64_t private_bytes; /* of the mappings below, which CRIU first creates side by side */
};

static struct gap find_largest_gap(const uint8_t *entry, const uint8_t *end) {
  struct gap gap = {0}, largest = {.position = end};
  for (struct field field = {.end = entry}; next_field(&field, end);) {
    if (field.number != MEMORY_MAPPING) continue;
    gap.position = field.start;
    gap.to = number_in(&field, MAPPING_START);
    if (gap.to < USER_ADDRESS_END && gap.to - gap.from > largest.to - largest.from) largest = gap;
    gap.from = number_in(&field, MAPPING_END);
    uint64_t status = number_in(&field, MAPPING_STATUS);
    bool is_private = (status & AIO_RING) || ((status & REGULAR) && (status & (FILE_PRIVATE | ANONYMOUS_PRIVATE)));
    if (is_private && !(number_in(&field, MAPPING_FLAGS) & MAP_HUGETLB)) gap.private_bytes += gap.from - gap.to;
  }
  return largest;
}

/* Each process gets other addresses, because CRIU would pass a mapping with the same ones from parent to child. */
static uint64_t claim_addresses(uint64_t address) {
  static LIST(struct gap) claimed;
  uint64_t size = HUGE_PAGE;
  for (size_t i = 0; i < added_count; i++) size += added_carriers[i].to - added_carriers[i].from;
  for (size_t i = 0; i < claimed.count;) {
    bool overlaps = claimed.items[i].from < address + size && address < claimed.items[i].to;
    if (overlaps) address = claimed.items[i].to;
    i = overlaps ? 0 : i + 1;
  }
  *APPEND(claimed) = (struct gap){.from = address, .to = address + size};
  return address + HUGE_PAGE;
}

static void write_memory_with_carriers(FILE *out, const uint8_t *entry, uint32_t size) {
  char *mappings = NULL;
  size_t mappings_size = 0;
  FILE *buffer = open_memstream(&mappings, &mappings_size);
  if (!buffer) abort();
  struct gap gap = find_largest_gap(entry, entry + size);
  uint64_t address = claim_addresses((gap.from / HUGE_PAGE + 1) * HUGE_PAGE), padding = -gap.private_bytes % HUGE_PAGE;
  if (padding) write_mapping(buffer, address - padding, address, 0);
  for (struct carrier *carrier = added_carriers; carrier < added_carriers + added_count && address + (carrier->to - carrier->from) < gap.to; carrier++) {
    carrier->address = address;
    address += carrier->to - carrier->from;
    write_mapping(buffer, carrier->address, address, CARRIER_TAG(carrier->window, carrier->offset));
  }
  fclose(buffer);
  uint32_t new_size = size + (uint32_t)mappings_size;
  fwrite(&new_size, sizeof new_size, 1, out);
  fwrite(entry, 1, (size_t)(gap.position - entry), out);
  fwrite(mappings, 1, mappings_size, out);
  fwrite(gap.position, 1, (size_t)(entry + size - gap.position), out);
  free(mappings);
}

bool criu_add_carriers(const char *images, struct carrier *carriers, size_t count) {
  added_carriers = carriers;
  added_count = count;
  return rewrite(images, format("mm-%d.img", carriers->pid), write_memory_with_carriers) && carriers[count - 1].address;
}
