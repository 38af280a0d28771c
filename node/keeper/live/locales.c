/*
 * Keeps a job away from machines that lack its locale. Its running processes have the locale in memory, but new ones
 * would silently fall back to C, and so sort and count differently.
 */
#define _GNU_SOURCE
#include "live.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LOCALE_DIRECTORY "/usr/lib/locale"

enum { NAME_BYTES = 128, ARCHIVE_HEAD_BYTES = 1 << 17 };

static char missing[NAME_BYTES];

/* Spells the character set as glibc stores it: en_US.UTF-8 becomes en_US.utf8. */
static void normalize(const char *name, char *normalized) {
  for (bool is_charset = false; *name; name++) {
    if (*name == '@') is_charset = false;
    if (!is_charset) *normalized++ = *name;
    if (is_charset && isalnum((unsigned char)*name)) *normalized++ = (char)tolower((unsigned char)*name);
    if (*name == '.') is_charset = true;
  }
  *normalized = 0;
}

/* The table of names is near the start of the archive. */
static bool is_in_archive(const char *name) {
  FILE *archive = fopen(LOCALE_DIRECTORY "/locale-archive", "re");
  if (!archive) return false;
  char *head = allocate(ARCHIVE_HEAD_BYTES);
  bool is_found = memmem(head, fread(head, 1, ARCHIVE_HEAD_BYTES, archive), name, strlen(name) + 1);
  free(head);
  fclose(archive);
  return is_found;
}

static bool is_installed(const char *name) {
  char normalized[NAME_BYTES];
  if (!*name || strlen(name) >= NAME_BYTES) return false;
  normalize(name, normalized);
  char *directories = duplicate(format("%s:" LOCALE_DIRECTORY, getenv("LOCPATH") ? getenv("LOCPATH") : "")), *rest;
  bool is_found = is_in_archive(normalized);
  for (char *directory = strtok_r(directories, ":", &rest); directory && !is_found; directory = strtok_r(NULL, ":", &rest))
    is_found = access(format("%s/%s", directory, name), F_OK) == 0 || access(format("%s/%s", directory, normalized), F_OK) == 0;
  free(directories);
  return is_found;
}

void locales_write_notes(FILE *notes) {
  bool is_overridden = getenv("LC_ALL") && *getenv("LC_ALL");
  for (char **variable = environ; *variable; variable++) {
    bool applies = is_overridden ? starts_with(*variable, "LC_ALL=") : starts_with(*variable, "LC_") || starts_with(*variable, "LANG=");
    const char *name = strchr(*variable, '=');
    if (!applies || !name || strcmp(++name, "C") == 0 || !is_installed(name)) continue;
    fputs("locale", notes);
    write_word(notes, name, strlen(name));
    fputc('\n', notes);
  }
}

void locales_read_note(char *name) {
  decode_word(name);
  if (!is_installed(name)) snprintf(missing, sizeof missing, "%s", name);
}

const char *locales_check(void) {
  return *missing ? format("the job's locale %s is not installed on this node; install it, or submit with LC_ALL=C.UTF-8", missing) : NULL;
}
