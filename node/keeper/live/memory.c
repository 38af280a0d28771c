/*
 * Large memory goes past CRIU, which writes all of it, and has each program read its own again, at the price of a fault
 * for every page. From outside, through /proc/PID/mem, the kernel takes the pages as it goes; on virtual machines that is
 * several times as fast.
 *
 * Out: where an older image is named, only what has changed since is written, page by page by address: into the file
 * "changed", and into "changes" what lies where. The first line there is the path of the older image.
 *
 * In: from both, or from a whole image that CRIU has written alone. Who unpacks that may leave its files of pages where
 * they are, and say so in the file "pages": the path of what they lie in, and a line for each, "NAME POSITION BYTES".
 * Who unpacks changes says in the file "older" where the older image is now.
 *
 * To CRIU is left what is small, and what several processes may share since a fork: only it brings that back shared.
 */
#define _GNU_SOURCE
#include "live.h"

#include <dirent.h>
#include <endian.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
  PAGES_MIN = 64, /* less is not worth a look */
  AT_ONCE = 256,  /* pages */
  FILES_MAX = 4096,
  HEAD = 8, /* two magic numbers */
  IS_PRESENT = 4,
};

/* Pages that follow each other, as an entry of pagemap-N.img has them. */
struct run {
  uint64_t address, pages;
  off_t from; /* in what holds them */
  const uint8_t *entry;
  size_t entry_size;
  bool is_present;
};

struct map {
  char name[32];
  int process; /* 0: shared memory */
  unsigned pages_id;
  uint8_t *text;
  size_t size, head_size, count;
  struct run *runs;
};

struct maps {
  struct map *all;
  size_t count;
};

/* Where a file of pages begins in what it lies in. */
struct place {
  unsigned id;
  off_t from;
};

/* What is to be put back from outside; so it lies in "changes", too. */
struct piece {
  uint64_t address, from;
  uint32_t process, pages;
  uint64_t is_older; /* else it is in "changed" */
};

static struct piece *pieces;
static size_t piece_count, piece_capacity;
static int older = -1, changed = -1;

static uint8_t now[AT_ONCE * PAGE], before[AT_ONCE * PAGE];

static void close_file(int *file) {
  if (*file >= 0) close(*file);
  *file = -1;
}

/* Joins it to the last one where it goes on from that. */
static bool add_piece(int process, uint64_t address, uint64_t pages, off_t from, bool is_older) {
  struct piece *last = piece_count ? &pieces[piece_count - 1] : NULL;
  if (last && last->process == (uint32_t)process && last->is_older == is_older && last->address + last->pages * (uint64_t)PAGE == address &&
      last->from + last->pages * (uint64_t)PAGE == (uint64_t)from && last->pages + pages < UINT32_MAX) {
    last->pages += (uint32_t)pages;
    return true;
  }
  if (piece_count == piece_capacity) {
    piece_capacity = piece_capacity ? 2 * piece_capacity : 1024;
    struct piece *larger = realloc(pieces, piece_capacity * sizeof *larger);
    if (!larger) return false;
    pieces = larger;
  }
  pieces[piece_count++] = (struct piece){address, (uint64_t)from, (uint32_t)process, (uint32_t)pages, is_older};
  return true;
}

/* ---- CRIU's lists of pages: records of protobuf, each behind its size ---- */

enum { FIELDS = 6 };

static void read_record(const uint8_t *at, size_t size, uint64_t fields[FIELDS]) {
  const uint8_t *end = at + size;
  memset(fields, 0, FIELDS * sizeof *fields);
  while (at < end) {
    uint64_t key = read_varint(&at, end), value = read_varint(&at, end); /* they are all numbers */
    if (key >> 3 < FIELDS) fields[key >> 3] = value;
  }
}

static bool read_runs(struct map *map) {
  off_t from = 0;
  size_t capacity = 0;
  uint64_t fields[FIELDS];
  for (size_t at = HEAD; at + 4 <= map->size;) {
    uint32_t size;
    memcpy(&size, map->text + at, 4);
    if (size > map->size - at - 4) return false;
    read_record(map->text + at + 4, size, fields);
    if (at == HEAD) {
      map->pages_id = (unsigned)fields[1];
      map->head_size = HEAD + 4 + size;
    } else {
      if (map->count == capacity) {
        capacity = capacity ? 2 * capacity : 64;
        struct run *larger = realloc(map->runs, capacity * sizeof *larger);
        if (!larger) return false;
        map->runs = larger;
      }
      struct run *run = &map->runs[map->count++];
      /* The first field for their number is too small for some. */
      *run = (struct run){fields[1], fields[5] ? fields[5] : fields[2], from, map->text + at, size + 4, fields[4] ? fields[4] & IS_PRESENT : !fields[3]};
      if (run->is_present) from += (off_t)(run->pages * PAGE);
    }
    at += 4 + size;
  }
  return map->head_size > 0;
}

/* Reads one that lies there in a file. */
static bool read_map(struct maps *maps, const char *name, int file, off_t from, off_t size) {
  struct map *larger = realloc(maps->all, (maps->count + 1) * sizeof *larger), map = {0};
  if (!larger) return false;
  maps->all = larger;
  snprintf(map.name, sizeof map.name, "%.31s", name);
  map.process = atoi(name + strlen("pagemap-"));
  map.text = size < HEAD ? NULL : malloc((size_t)size);
  map.size = (size_t)size;
  bool is_read = map.text && pread(file, map.text, (size_t)size, from) == size && read_runs(&map);
  maps->all[maps->count++] = map;
  return is_read;
}

static bool read_maps(struct maps *maps, const char *images) {
  DIR *directory = opendir(images);
  bool are_read = directory;
  for (struct dirent *one; are_read && (one = readdir(directory));) {
    if (strncmp(one->d_name, "pagemap-", 8) != 0) continue;
    int file = openat(dirfd(directory), one->d_name, O_RDONLY | O_CLOEXEC);
    are_read = file >= 0 && read_map(maps, one->d_name, file, 0, lseek(file, 0, SEEK_END));
    close_file(&file);
  }
  if (directory) closedir(directory);
  return are_read;
}

static void forget(struct maps *maps) {
  for (size_t i = 0; i < maps->count; i++) free(maps->all[i].runs), free(maps->all[i].text);
  free(maps->all);
  *maps = (struct maps){0};
}

/* ---- who brings back what ---- */

/* What two processes have at the same address they may share since one has forked the other. */
static bool is_elsewhere(const struct maps *maps, const struct run *run, const struct map *own) {
  for (size_t i = 0; i < maps->count; i++)
    for (size_t j = 0; maps->all[i].process && &maps->all[i] != own && j < maps->all[i].count; j++) {
      const struct run *other = &maps->all[i].runs[j];
      if (other->address < run->address + run->pages * PAGE && run->address < other->address + other->pages * PAGE) return true;
    }
  return false;
}

static bool copy_pages(int from, off_t at, uint64_t pages, int to, off_t there) {
  for (ssize_t some; pages; pages -= (uint64_t)some / PAGE, at += some, there += some) {
    some = pread(from, now, (pages < AT_ONCE ? pages : AT_ONCE) * PAGE, at);
    if (some <= 0 || some % PAGE || pwrite(to, now, (size_t)some, there) != some) return false;
  }
  return true;
}

/* Takes what goes past CRIU; the rest is left to it: its list, and its pages out of a file that has them at their address or at their place. */
static bool divide(const struct maps *maps, const struct map *map, int directory, int source, bool by_address, bool (*take)(int process, const struct run *)) {
  char name[32];
  snprintf(name, sizeof name, "pages-%u.img", map->pages_id);
  int pages = openat(directory, name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  int list = openat(directory, map->name, O_WRONLY | O_TRUNC | O_CLOEXEC);
  bool done = pages >= 0 && list >= 0 && write(list, map->text, map->head_size) == (ssize_t)map->head_size;
  off_t written = 0;
  for (size_t i = 0; done && i < map->count; i++) {
    const struct run *run = &map->runs[i];
    if (map->process && run->is_present && run->pages >= PAGES_MIN && !is_elsewhere(maps, run, map)) {
      done = take(map->process, run);
      continue;
    }
    done = write(list, run->entry, run->entry_size) == (ssize_t)run->entry_size;
    if (!run->is_present) continue;
    done = done && copy_pages(source, by_address ? (off_t)run->address : run->from, run->pages, pages, written);
    written += (off_t)(run->pages * PAGE);
  }
  close_file(&pages);
  close_file(&list);
  return done;
}

/* ---- out ---- */

static struct maps older_maps;

struct older_file {
  char *name;
  off_t offset;
};

static LIST(struct older_file) older_libraries;

int64_t older_image_offset(const char *name) {
  EACH(file, older_libraries) {
    if (strcmp(file->name, name) == 0) return file->offset;
  }
  return -1;
}

int older_image_descriptor(void) { return older; }

/* An image that was packed: "mosey-directory/1", then each file with its name, mode, size and bytes. */
static bool read_older(const char *path) {
  static const char head[] = "mosey-directory/1\n";
  static struct place places[FILES_MAX];
  size_t count = 0;
  char begin[sizeof head - 1], name[PATH_MAX];
  off_t at = sizeof begin;
  EACH(file, older_libraries) free(file->name);
  CLEAR(older_libraries);
  older = open(path, O_RDONLY | O_CLOEXEC);
  if (older < 0 || pread(older, begin, sizeof begin, 0) != sizeof begin || memcmp(begin, head, sizeof begin) != 0) return false;
  while (true) {
    uint8_t type;
    uint32_t length;
    uint64_t size = 0;
    if (pread(older, &type, 1, at) != 1) return false;
    if (type == 'E') break;
    if (pread(older, &length, 4, at + 1) != 4 || (length = be32toh(length)) >= sizeof name || pread(older, name, length, at + 5) != (ssize_t)length) return false;
    name[length] = 0;
    at += 5 + length + 2;
    if (type == 'L') { /* its target */
      if (pread(older, &length, 4, at) != 4) return false;
      at += 4 + be32toh(length);
    }
    if (type != 'F') continue;
    if (pread(older, &size, 8, at) != 8) return false;
    at += 8;
    size = be64toh(size);
    if (strncmp(name, "pagemap-", 8) == 0 && !read_map(&older_maps, name, older, at, (off_t)size)) return false;
    if (count < FILES_MAX && sscanf(name, "pages-%u.img", &places[count].id) == 1) places[count++].from = at;
    if (starts_with(name, "libraries/")) *APPEND(older_libraries) = (struct older_file){duplicate(name), at};
    at += (off_t)size;
  }
  for (size_t i = 0; i < older_maps.count; i++)
    for (size_t j = 0; j < count; j++)
      if (places[j].id == older_maps.all[i].pages_id)
        for (size_t k = 0; k < older_maps.all[i].count; k++) older_maps.all[i].runs[k].from += places[j].from;
  return true;
}

static off_t changed_size;

/* These pages are in "now"; THERE is where the older image has them, -1 where it has none. */
static bool take_some(int process, uint64_t address, uint64_t pages, off_t there) {
  if (there >= 0 && pread(older, before, pages * PAGE, there) != (ssize_t)(pages * PAGE)) return false;
  for (uint64_t from = 0, to; from < pages; from = to) {
    bool is_same = there >= 0 && memcmp(now + from * PAGE, before + from * PAGE, PAGE) == 0;
    for (to = from + 1; to < pages && is_same == (there >= 0 && memcmp(now + to * PAGE, before + to * PAGE, PAGE) == 0);) to++;
    size_t bytes = (to - from) * PAGE;
    if (!add_piece(process, address + from * PAGE, to - from, is_same ? there + (off_t)(from * PAGE) : changed_size, is_same)) return false;
    if (is_same) continue;
    if (pwrite(changed, now + from * PAGE, bytes, changed_size) != (ssize_t)bytes) return false;
    changed_size += (off_t)bytes;
  }
  return true;
}

static int memory = -1;

static bool take_changes(int process, const struct run *run) {
  const struct map *was = NULL;
  for (size_t i = 0; i < older_maps.count; i++)
    if (older_maps.all[i].process == process) was = &older_maps.all[i];
  size_t at = 0;
  for (uint64_t address = run->address, end = address + run->pages * PAGE; address < end;) {
    while (was && at < was->count && (!was->runs[at].is_present || was->runs[at].address + was->runs[at].pages * PAGE <= address)) at++;
    const struct run *old = was && at < was->count ? &was->runs[at] : NULL;
    bool is_there = old && old->address <= address;
    uint64_t until = is_there ? old->address + old->pages * PAGE : old && old->address < end ? old->address : end;
    if (until > end) until = end;
    uint64_t pages = (until - address) / PAGE;
    if (pages > AT_ONCE) pages = AT_ONCE;
    if (pread(memory, now, pages * PAGE, (off_t)address) != (ssize_t)(pages * PAGE)) return false;
    if (!take_some(process, address, pages, is_there ? old->from + (off_t)(address - old->address) : -1)) return false;
    address += pages * PAGE;
  }
  return true;
}

static int count_of(pid_t process) { return !strchr("ZX", state_of(process)); }

/* CRIU numbers its files of pages: those of processes come first. */
int memory_hide(const char *images) {
  char path[PATH_MAX];
  int count = each_process(count_of);
  for (int i = 1; i <= count; i++) {
    snprintf(path, sizeof path, "%s/pages-%d.img", images, i);
    if (symlink("/dev/null", path) < 0) return -1;
  }
  return count;
}

bool memory_write(const char *images, const char *older_image, int hidden) {
  char path[PATH_MAX];
  struct maps maps = {0};
  int directory = open(images, O_PATH | O_DIRECTORY | O_CLOEXEC);
  for (int i = 1; i <= hidden; i++) {
    snprintf(path, sizeof path, "pages-%d.img", i);
    unlinkat(directory, path, 0);
  }
  changed = openat(directory, "changed", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  changed_size = 0;
  bool done = changed >= 0 && read_older(older_image) && read_maps(&maps, images);
  for (size_t i = 0; done && i < maps.count; i++) {
    if (maps.all[i].pages_id > (unsigned)hidden) continue;
    snprintf(path, sizeof path, "/proc/%d/mem", maps.all[i].process);
    memory = open(path, O_RDONLY | O_CLOEXEC);
    done = maps.all[i].process && memory >= 0 && divide(&maps, &maps.all[i], directory, memory, true, take_changes);
    close_file(&memory);
  }
  snprintf(path, sizeof path, "%s/changes", images);
  FILE *list = done ? fopen(path, "we") : NULL;
  done = list && fprintf(list, "%s\n", older_image) > 0 && (!piece_count || fwrite(pieces, sizeof *pieces, piece_count, list) == piece_count);
  if (list && fclose(list) != 0) done = false;
  close_file(&directory);
  close_file(&changed);
  close_file(&older);
  forget(&maps);
  forget(&older_maps);
  piece_count = 0;
  return done;
}

/* ---- in ---- */

static bool take_older(int process, const struct run *run) { return add_piece(process, run->address, run->pages, run->from, true); }

/* The first line of such a list is the path of what the pages are in. */
static FILE *open_list(const char *images, const char *name, int *holds) {
  char path[PATH_MAX], line[PATH_MAX];
  snprintf(path, sizeof path, "%s/%s", images, name);
  FILE *file = fopen(path, "re");
  if (!file || !fgets(line, sizeof line, file)) return file;
  line[strcspn(line, "\n")] = 0;
  if (*holds < 0) *holds = open(line, O_RDONLY | O_CLOEXEC);
  return file;
}

static bool read_changes(FILE *list, const char *images) {
  char path[PATH_MAX];
  struct piece piece;
  long long from = 0;
  bool done = older >= 0;
  FILE *elsewhere = open_list(images, "pages", &changed);
  if (elsewhere) {
    done = done && fscanf(elsewhere, "changed %lld", &from) == 1;
    fclose(elsewhere);
  } else {
    snprintf(path, sizeof path, "%s/changed", images);
    changed = open(path, O_RDONLY | O_CLOEXEC);
  }
  while (done && fread(&piece, sizeof piece, 1, list) == 1)
    done = add_piece((int)piece.process, piece.address, piece.pages, (off_t)piece.from + (piece.is_older ? 0 : from), piece.is_older);
  fclose(list);
  return done && changed >= 0;
}

/* CRIU has written all of it. */
static bool divide_whole(FILE *list, const char *images) {
  struct maps maps = {0};
  int directory = open(images, O_PATH | O_DIRECTORY | O_CLOEXEC);
  unsigned id;
  long long from;
  bool done = older >= 0 && directory >= 0 && read_maps(&maps, images);
  while (done && fscanf(list, " pages-%u.img %lld %*d", &id, &from) == 2) {
    size_t which = 0;
    while (which < maps.count && maps.all[which].pages_id != id) which++;
    done = which < maps.count;
    for (size_t i = 0; done && i < maps.all[which].count; i++) maps.all[which].runs[i].from += (off_t)from;
    done = done && divide(&maps, &maps.all[which], directory, older, false, take_older);
  }
  fclose(list);
  close_file(&directory);
  forget(&maps);
  return done;
}

bool memory_prepare(const char *images) {
  FILE *here = open_list(images, "older", &older), *list = open_list(images, "changes", &older);
  if (here) fclose(here);
  if (list) return read_changes(list, images);
  list = open_list(images, "pages", &older);
  return !list || divide_whole(list, images);
}

/* Changed pages are used in the order in which they were written: they are read ahead, into "before". */
static bool read_changed(uint8_t *to, uint64_t pages, off_t from) {
  static off_t ahead_from, ahead_to;
  if (from < ahead_from || from + (off_t)(pages * PAGE) > ahead_to) {
    ssize_t size = pread(changed, before, sizeof before, from);
    ahead_from = from;
    ahead_to = from + (size > 0 ? size : 0);
  }
  if (from + (off_t)(pages * PAGE) > ahead_to) return false;
  memcpy(to, before + (from - ahead_from), pages * PAGE);
  return true;
}

/* The next pages of one process that follow each other, as many as "now" takes: their number, 0 when they can't be read. */
static uint64_t gather(size_t *next, uint64_t *begun) {
  struct {
    const struct piece *piece;
    uint64_t from, pages;
  } parts[AT_ONCE];
  size_t count = 0;
  uint64_t sum = 0;
  while (sum < AT_ONCE && *next < piece_count) {
    const struct piece *piece = &pieces[*next], *last = count ? parts[count - 1].piece : piece;
    if (count && (piece->process != last->process || piece->address != last->address + last->pages * (uint64_t)PAGE)) break;
    uint64_t pages = piece->pages - *begun;
    if (pages > AT_ONCE - sum) pages = AT_ONCE - sum;
    parts[count].piece = piece, parts[count].from = piece->from + *begun * PAGE, parts[count++].pages = pages;
    sum += pages;
    *begun += pages;
    if (*begun < piece->pages) break;
    *begun = 0;
    ++*next;
  }
  /* Where the older image has all of them in a row it is read at once; what has changed comes on top. */
  uint64_t at = 0, row = UINT64_MAX;
  for (size_t i = 0; i < count; at += parts[i++].pages) {
    uint8_t *to = now + at * PAGE;
    if (!parts[i].piece->is_older) {
      if (!read_changed(to, parts[i].pages, (off_t)parts[i].from)) return 0;
    } else if (parts[i].from - at * PAGE != row) {
      row = parts[i].from - at * PAGE;
      if (pread(older, to, (sum - at) * PAGE, (off_t)parts[i].from) < (ssize_t)(parts[i].pages * PAGE)) return 0;
    }
  }
  return sum;
}

bool memory_fill(void) {
  char path[64];
  uint32_t process = 0;
  bool done = true;
  uint64_t begun = 0, pages;
  for (size_t next = 0; done && next < piece_count;) {
    const struct piece *first = &pieces[next];
    uint64_t address = first->address + begun * PAGE;
    if (first->process != process) {
      close_file(&memory);
      process = first->process;
      snprintf(path, sizeof path, "/proc/%u/mem", process);
      memory = open(path, O_RDWR | O_CLOEXEC);
    }
    pages = gather(&next, &begun);
    done = pages && pwrite(memory, now, pages * PAGE, (off_t)address) == (ssize_t)(pages * PAGE);
  }
  close_file(&memory);
  close_file(&older);
  close_file(&changed);
  free(pieces);
  pieces = NULL;
  piece_count = piece_capacity = 0;
  return done;
}
