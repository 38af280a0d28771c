/* Points a job's variables at directories that migrate with it. */
#define _GNU_SOURCE
#include "../view/view.h"
#include "live.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char *replaced_session;

const char *session_directory(void) { return replaced_session ? replaced_session : getenv("XDG_RUNTIME_DIR"); }

/* Links keep the services of the login session, such as D-Bus, within reach. */
static void use_own_runtime_directory(const char *session) {
  char *own = duplicate(format("%s/run", layout.task_dir));
  bool is_created = mkdir(own, 0700) == 0;
  DIR *entries = is_created && *session == '/' && !starts_with(session, "/tmp/mosey-runtime-") ? opendir(session) : NULL;
  for (struct dirent *entry; entries && (entry = readdir(entries));)
    if (symlink(format("%s/%s", session, entry->d_name), format("%s/%s", own, entry->d_name)) < 0 && errno != EEXIST) break;
  if (entries) closedir(entries);
  replaced_session = duplicate(session);
  if (is_created) setenv("XDG_RUNTIME_DIR", own, 1);
  free(own);
}

void environment_prepare(void) {
  const char *chosen = getenv("TMPDIR"), *session = getenv("XDG_RUNTIME_DIR"), *own = format("%s/tmp", layout.task_dir);
  mkdir(own, 0700);
  if (access(own, X_OK) < 0) return;
  setenv("MOSEY_TMPDIR", own, 1);
  if (chosen && *chosen) provide_temporary_directory(own);
  else setenv("TMPDIR", own, 1);
  if (session) use_own_runtime_directory(session);
  if (!getenv("MOSEY_STEP_DIR") || access(layout.private_dir, W_OK) < 0) return;
  setenv("MOSEY_STEP_DIR", layout.private_dir, 1);
  if (layout.kind == SANDBOX) setenv("MOSEY_STEP_LIVE", "1", 1);
}

/* A program could not create its directory in the place of a dangling link. */
static void remove_links_to_other_session(void) {
  DIR *entries = opendir(format("%s/run", layout.task_dir));
  for (struct dirent *entry; entries && (entry = readdir(entries));) {
    char target[PATH_MAX] = "";
    bool is_ours = readlinkat(dirfd(entries), entry->d_name, target, sizeof target - 1) > 0 && *target == '/' &&
                   strcmp(strrchr(target, '/') + 1, entry->d_name) == 0;
    if (is_ours && access(target, F_OK) < 0) unlinkat(dirfd(entries), entry->d_name, 0);
  }
  if (entries) closedir(entries);
}

void environment_write_notes(FILE *notes) {
  const char *temporary = getenv("TMPDIR");
  if (!temporary) return;
  fputs("tmpdir", notes);
  write_word(notes, temporary, strlen(temporary));
  fputc('\n', notes);
}

/* The supervisor's variable follows the job's, for the next image. */
void environment_read_note(char *word) {
  decode_word(word);
  setenv("TMPDIR", word, 1);
}

const char *environment_restore(void) {
  const char *temporary = getenv("TMPDIR");
  remove_links_to_other_session();
  /* A sandbox migrates whether or not the target has the directory. */
  if (!temporary || make_temporary_directory(temporary) || layout.kind == SANDBOX) return NULL;
  return format("the job uses TMPDIR=%s, which cannot be created on this node: %s", temporary, strerror(errno));
}
