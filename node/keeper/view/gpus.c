/* Keeps a task from opening other tasks' GPUs. CUDA skips such devices, and numbers the others from 0. GpuNumbering.java sets the variables. */
#define _GNU_SOURCE
#include "view.h"

#include <errno.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>

/* The file stays in place, or NVIDIA's library would try to create it again. A user namespace may add mount flags, but not remove any. */
static bool disable_device(const char *path) {
  if (mount(path, path, NULL, MS_BIND, NULL) < 0) return errno == ENOENT;
  return mount("none", path, NULL, MS_REMOUNT | MS_BIND | MS_NODEV | MS_NOSUID | MS_NOEXEC | MS_RDONLY, NULL) == 0;
}

void hide_other_gpus(bool has_namespace) {
  const char *hidden = getenv("MOSEY_GPU_HIDDEN"), *own = getenv("MOSEY_GPU");
  if (!hidden || !own) return;
  /* A mount's namespace is shared by all of its tasks. */
  if (has_namespace && unshare(CLONE_NEWNS) == 0) {
    for (char *paths = strdupa(hidden), *path; (path = strsep(&paths, ","));)
      if (!disable_device(path)) fail(path, NULL);
    return;
  }
  setenv("CUDA_VISIBLE_DEVICES", own, 1);
  unsetenv("MOSEY_GPU_VISIBLE");
  unsetenv("MOSEY_GPU_HIDDEN");
}
