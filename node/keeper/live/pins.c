/* Lists the local files and directories without which a job does not resume. A pin lasts for the rest of the job. */
#define _GNU_SOURCE
#include "local_files.h"

#include <stdlib.h>
#include <string.h>

/* Any one pin keeps the job from a node that lacks these disks. */
enum { PINS_MAX = 256 };

struct pin {
  char *path, *reason;
  struct identity identity; /* from the image */
};

static LIST(struct pin) pins;

bool is_pinned(const char *path) {
  EACH(pin, pins) {
    if (is_below(path, pin->path)) return true;
  }
  return false;
}

void pins_add(const char *path, const char *reason) {
  if (pins.count < PINS_MAX && !is_pinned(path)) *APPEND(pins) = (struct pin){.path = duplicate(path), .reason = reason ? duplicate(reason) : NULL};
}

/* Earlier releases read the first two notes of a pin. */
void pins_write_notes(FILE *notes) {
  size_t kept = 0;
  EACH(pin, pins) {
    struct stat file;
    if (lstat(pin->path, &file) < 0) {
      free(pin->path);
      free(pin->reason);
      continue;
    }
    struct identity identity = identity_of(pin->path, &file);
    write_note(notes, format("scratch %lu", file.st_ino), pin->path);
    fprintf(notes, "scratch-created-ns %ld\n", identity.created_ns);
    identity_write_note(notes, "scratch-identity", identity);
    if (pin->reason) write_note(notes, "scratch-reason", pin->reason);
    pins.items[kept++] = *pin;
  }
  pins.count = kept;
}

bool pins_read_note(const char *name, char *words) {
  if (strcmp(name, "scratch") == 0) {
    uint64_t inode = strtoull(words, &words, 10);
    if (*words++ != ' ') return false;
    *APPEND(pins) = (struct pin){.path = read_word(words), .identity.inode = inode};
  }
  struct pin *last = pins.count ? &pins.items[pins.count - 1] : NULL;
  if (last && strcmp(name, "scratch-created-ns") == 0) last->identity.created_ns = atoll(words);
  if (last && strcmp(name, "scratch-reason") == 0) last->reason = read_word(words);
  if (last && strcmp(name, "scratch-superseded") == 0) free(pins.items[--pins.count].path);
  return strcmp(name, "scratch-identity") != 0 || (last && identity_read_note(words, &last->identity));
}

const char *pins_check(void) {
  EACH(pin, pins) {
    struct stat file;
    if (lstat(pin->path, &file) == 0 && is_same_file(pin->identity, pin->path, &file)) continue;
    if (pin->reason) return pin->reason;
    return format("the job may need %s, which has changed on a local disk of %s; files in $MOSEY_TMPDIR migrate with the job", pin->path,
                  earlier_node_name());
  }
  return NULL;
}
