/*
 * Saves and restores the attributes of mappings that CRIU 4.1 loses or fails on.
 *
 * Linux joins the parts of a mapping again only if they got their pages while they were one, and mremap needs them joined.
 * Anonymous memory is therefore restored writable and unlocked, and gets its protection and locks once it is filled.
 */
#define _GNU_SOURCE
#include "direct.h"
#include "live.h"
#include "page_scan.h"
#include "remote.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

/* Older headers lack these definitions. */
enum { ADVICE_GUARD_INSTALL = 102, ADVICE_GUARD_REMOVE = 103, TYPE_DROPPABLE = 8, CALL_MSEAL = 462 };
enum { LOCK_ON_FAULT = 1, LOCK_ALL_ON_FAULT = 4, SET_VMA = 0x53564d41 };

/* A process's attributes are applied in this order. Images store these numbers. */
enum kind {
  DROPPABLE,    /* the value is the protection */
  EMPTIED,      /* the mapping counts against the machine's memory, although it has no pages */
  PROTECTED,    /* the value is the protection */
  NAMED,
  GUARD,
  LOCKED,       /* the value is the flags of mlock2 */
  LOCKS_FUTURE, /* the value is the flags of mlockall */
  SEALED,
  KINDS,
};

static const char *const KIND_NAMES[KINDS] = {"MAP_DROPPABLE", "MADV_DONTNEED", "mprotect", "PR_SET_VMA_ANON_NAME", "MADV_GUARD_INSTALL", "mlock", "mlockall", "mseal"};

struct attribute {
  pid_t pid;
  enum kind kind;
  uint64_t from, to;
  int value;
  char *name;
};

static LIST(struct attribute) attributes; /* grouped by process */

static void clear(void) {
  EACH(attribute, attributes) free(attribute->name);
  CLEAR(attributes);
}

static long make_droppable(struct remote *remote, const struct attribute *attribute) {
  long from = (long)attribute->from, size = (long)attribute->to - from;
  long copy = REMOTE_CALL(remote, SYS_mmap, 0, size, PROT_READ | PROT_WRITE, TYPE_DROPPABLE | MAP_ANONYMOUS, -1);
  if (copy == -EINVAL) return 0; /* An older kernel never drops the pages, which the program cannot notice. */
  if (copy < 0) return copy;
  if (!copy_memory(remote->thread, attribute->from, (uint64_t)copy, (uint64_t)size)) return -EIO;
  long moved = REMOTE_CALL(remote, SYS_mremap, copy, size, size, MREMAP_MAYMOVE | MREMAP_FIXED, from);
  return moved < 0 ? moved : REMOTE_CALL(remote, SYS_mprotect, from, size, attribute->value);
}

/* Like glibc, this protects the pages instead on a kernel without guard pages. Locked memory cannot get any. */
static long install_guard(struct remote *remote, long from, long size) {
  REMOTE_CALL(remote, SYS_munlock, from, size);
  long result = REMOTE_CALL(remote, SYS_madvise, from, size, ADVICE_GUARD_INSTALL);
  return result == -EINVAL ? REMOTE_CALL(remote, SYS_mprotect, from, size, PROT_NONE) : result;
}

/* Only the first call tells whether the limit is exceeded. The second also fails for pages that it cannot load. */
static long lock(struct remote *remote, long from, long size, int flags) {
  long result = REMOTE_CALL(remote, SYS_mlock2, from, size, LOCK_ON_FAULT);
  if (result == 0 && !flags) REMOTE_CALL(remote, SYS_mlock2, from, size, 0);
  return result;
}

static long apply(struct remote *remote, const struct attribute *attribute) {
  long from = (long)attribute->from, size = (long)attribute->to - from;
  switch (attribute->kind) {
    case DROPPABLE: return make_droppable(remote, attribute);
    case EMPTIED: /* Without a write, mprotect would end the accounting. */
      return write_memory(remote->thread, attribute->from, "", 1) ? REMOTE_CALL(remote, SYS_madvise, from, size, MADV_DONTNEED) : 0;
    case PROTECTED: return REMOTE_CALL(remote, SYS_mprotect, from, size, attribute->value);
    case NAMED: /* The name is only shown in /proc, and not by every kernel. */
      REMOTE_CALL(remote, SYS_prctl, SET_VMA, 0, from, size, remote_argument(remote, attribute->name, strlen(attribute->name) + 1));
      return 0;
    case GUARD: return install_guard(remote, from, size);
    case LOCKED: return lock(remote, from, size, attribute->value);
    case LOCKS_FUTURE: return REMOTE_CALL(remote, SYS_mlockall, attribute->value);
    default: return REMOTE_CALL(remote, CALL_MSEAL, from, size, 0);
  }
}

static const char *apply_all(unsigned kinds) {
  const char *reason = NULL;
  for (size_t start = 0, end; !reason && start < attributes.count; start = end) {
    struct remote remote;
    bool is_attached = false;
    for (end = start + 1; end < attributes.count && attributes.items[end].pid == attributes.items[start].pid;) end++;
    for (unsigned kind = 0; kind < KINDS; kind++) {
      for (const struct attribute *attribute = attributes.items + start; !reason && attribute < attributes.items + end; attribute++) {
        if (attribute->kind != kind || !(kinds >> kind & 1)) continue;
        is_attached = is_attached || remote_begin(&remote, attribute->pid);
        long result = is_attached ? apply(&remote, attribute) : -ESRCH;
        if (result < 0) reason = format("cannot repeat the job's %s on this node: %s", KIND_NAMES[kind], strerror((int)-result));
      }
    }
    if (is_attached) remote_end(&remote);
  }
  return reason ? reason : await_stop() ? NULL : NOT_STOPPED;
}

bool mapping_repeat_attributes(struct remote *remote, const struct mapping *mapping) {
  long from = (long)mapping->from, size = (long)mapping->to - from;
  bool ok = !mapping->is_locked || lock(remote, from, size, mapping->locks_on_fault) == 0;
  for (unsigned advice = 0; mapping->advice >> advice; advice++)
    if (mapping->advice >> advice & 1) ok = ok && REMOTE_CALL(remote, SYS_madvise, from, size, advice) == 0;
  return ok;
}

/* ---- checkpoint ---- */

static void add(const struct mapping *mapping, enum kind kind, int value) {
  *APPEND(attributes) = (struct attribute){mapping->pid, kind, mapping->from, mapping->to, value, NULL};
}

static bool is_joined(const struct mapping *lower, const struct mapping *upper) {
  return lower->pid == upper->pid && lower->to == upper->from && is_plain_memory(lower) && is_plain_memory(upper);
}

/* An empty reservation is left alone, because making it writable would count it against the machine's memory. */
static bool is_restored_writable(const struct mapping *mapping, const struct snapshot *snapshot) {
  if (!is_plain_memory(mapping) || (mapping->protection & PROT_WRITE)) return false;
  bool is_enclosed = mapping > snapshot->mappings.items && mapping + 1 < snapshot->mappings.items + snapshot->mappings.count &&
                     is_joined(mapping - 1, mapping) && is_joined(mapping, mapping + 1);
  return mapping->is_accounted || mapping->has_private_pages || (mapping->is_unreserved && is_enclosed);
}

/* The kernel seals its own mappings on some machines. */
static bool is_sealed_by_job(const struct mapping *mapping) { return mapping->is_sealed && !starts_with(mapping->path, "[v"); }

/* /proc does not show mlockall's flags, but a new page does. */
static int future_lock_flags(struct remote *remote) {
  uint64_t entry = 0;
  long page = REMOTE_CALL(remote, SYS_mmap, 0, PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1);
  if (page < 0) return page == -EAGAIN ? MCL_FUTURE : 0;
  bool is_locked = REMOTE_CALL(remote, SYS_madvise, page, PAGE, MADV_DONTNEED) == -EINVAL;
  int pagemap = is_locked ? open_pagemap(remote->thread) : -1;
  bool is_resident = read_page_entries(pagemap, (uint64_t)page, 1, &entry) && (entry & PAGEMAP_PRESENT);
  if (pagemap >= 0) close(pagemap);
  REMOTE_CALL(remote, SYS_munmap, page, PAGE);
  return !is_locked ? 0 : is_resident ? MCL_FUTURE : MCL_FUTURE | LOCK_ALL_ON_FAULT;
}

/* Linux reports guard pages from version 6.15. Before that, CRIU fails on them. */
static const char *remove_guards(struct remote *remote, const struct mapping *first, const struct mapping *end) {
  const char *reason = NULL;
  int pagemap = open_pagemap(first->pid);
  for (const struct mapping *mapping = first; !reason && mapping < end; mapping++) {
    struct scanned_runs guards = {0};
    page_scan(pagemap, mapping->from, mapping->to, (struct scan_filter){.all_of = IS_GUARD, .returned = IS_GUARD}, &guards);
    if (guards.count && mapping->is_sealed) reason = "the job has guard pages in sealed memory (mseal)";
    EACH(guard, guards) {
      if (!reason && REMOTE_CALL(remote, SYS_madvise, (long)guard->from, (long)(guard->to - guard->from), ADVICE_GUARD_REMOVE) != 0)
        reason = "cannot remove the job's guard pages for the checkpoint";
      if (!reason) *APPEND(attributes) = (struct attribute){mapping->pid, GUARD, guard->from, guard->to, 0, NULL};
    }
    CLEAR(guards);
  }
  if (pagemap >= 0) close(pagemap);
  return reason;
}

static const char *list_mapping(const struct mapping *mapping, const struct snapshot *snapshot) {
  if (*mapping->unknown_flag && !starts_with(mapping->path, "[v"))
    return format("the job has memory with the flag '%s' (see VmFlags in /proc/PID/smaps), which this version cannot restore", mapping->unknown_flag);
  if (is_sealed_by_job(mapping) && !(mapping->protection & PROT_READ)) return "the job has sealed memory (mseal) that cannot be read";
  if (mapping->is_droppable) add(mapping, DROPPABLE, mapping->protection);
  if (is_restored_writable(mapping, snapshot) && mapping->is_accounted && !mapping->has_private_pages) add(mapping, EMPTIED, 0);
  if (is_restored_writable(mapping, snapshot)) add(mapping, PROTECTED, mapping->protection);
  if (starts_with(mapping->path, "[anon:")) {
    add(mapping, NAMED, 0);
    attributes.items[attributes.count - 1].name = duplicate(format("%.*s", (int)(strlen(mapping->path) - strlen("[anon:]")), mapping->path + strlen("[anon:")));
  }
  if (mapping->is_locked) add(mapping, LOCKED, mapping->locks_on_fault ? LOCK_ON_FAULT : 0);
  if (is_sealed_by_job(mapping)) add(mapping, SEALED, 0);
  return NULL;
}

const char *mappings_before_dump(const struct snapshot *snapshot) {
  const char *reason = NULL;
  const struct mapping *all = snapshot->mappings.items;
  clear();
  for (size_t start = 0, end; !reason && start < snapshot->mappings.count; start = end) {
    struct remote remote;
    for (end = start; end < snapshot->mappings.count && all[end].pid == all[start].pid; end++)
      if (!reason) reason = list_mapping(&all[end], snapshot);
    if (reason || !remote_begin(&remote, all[start].pid)) continue;
    int flags = future_lock_flags(&remote);
    if (flags) add(&all[start], LOCKS_FUTURE, flags);
    reason = remove_guards(&remote, all + start, all + end);
    remote_end(&remote);
  }
  return reason;
}

static bool has_kind(unsigned kinds) {
  EACH(attribute, attributes) {
    if (kinds >> attribute->kind & 1) return true;
  }
  return false;
}

const char *mappings_after_dump(void) { return !has_kind(1 << GUARD) ? NULL : await_stop() ? apply_all(1 << GUARD | 1 << LOCKED) : NOT_STOPPED; }

bool mappings_need_current_version(void) { return has_kind(1 << GUARD | 1 << LOCKS_FUTURE | 1 << SEALED); }

void mappings_write_notes(FILE *notes) {
  EACH(attribute, attributes) {
    write_note(notes, format("mapping %d %d %lx %lx %d", attribute->pid, attribute->kind, attribute->from, attribute->to, attribute->value),
               attribute->name ? attribute->name : "");
  }
  clear();
}

/* ---- restore ---- */

bool mappings_read_note(char *words) {
  struct attribute attribute;
  unsigned kind;
  int name_offset = 0;
  if (sscanf(words, "%d %u %lx %lx %d %n", &attribute.pid, &kind, &attribute.from, &attribute.to, &attribute.value, &name_offset) < 5 || kind >= KINDS)
    return false;
  attribute.kind = kind;
  attribute.name = read_word(words + name_offset);
  *APPEND(attributes) = attribute;
  return true;
}

bool mappings_prepare(const char *images) {
  bool ok = true;
  EACH(attribute, attributes) {
    if (attribute->kind == PROTECTED || attribute->kind == LOCKED) criu_relax_mapping(attribute->from, attribute->kind == PROTECTED);
    bool is_last = attribute + 1 == attributes.items + attributes.count || attribute[1].pid != attribute->pid;
    if (is_last) ok &= criu_apply_mapping_edits(images, attribute->pid);
  }
  return ok;
}

const char *mappings_restore(void) {
  const char *reason = attributes.count ? apply_all(~0u) : NULL;
  clear();
  return reason;
}
