/* Decides whether a stopped job can be checkpointed without changing its result, and gives the reason if not. */
#define _GNU_SOURCE
#include "local_files.h"
#include "remote.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>
#include <unistd.h>

enum { MEMORY_DEVICES = 1, SECCOMP_FILTER = 2, FIRST_REAL_TIME_SIGNAL = 32 };

static const char TERMINAL[] = "the job uses a terminal";
static const char SHARED_MEMORY[] = "the job uses System V shared memory";
static const char NETWORK[] = "the job has an open network connection";

static const struct snapshot *job;
static const char *obstacle;

/* ---- permanent obstacles ---- */

bool is_sqlite_database(const struct descriptor *descriptor) {
  static const char header[] = "SQLite format 3";
  if (!S_ISREG(descriptor->file.st_mode) || (descriptor->flags & O_ACCMODE) != O_RDWR || descriptor->is_deleted) return false;
  /* A new database stays empty until its first commit. */
  if (descriptor->file.st_size == 0) return strstr(strrchr(descriptor->path, '/'), ".db") || strstr(strrchr(descriptor->path, '/'), "sqlite");
  char start[sizeof header] = "";
  int file = open(descriptor_link(descriptor), O_RDONLY | O_CLOEXEC);
  bool is_database = file >= 0 && read(file, start, sizeof start) == sizeof start && memcmp(start, header, sizeof header) == 0;
  if (file >= 0) close(file);
  return is_database;
}

static const char *descriptor_obstacle(const struct descriptor *descriptor) {
  const char *path = descriptor->path;
  int process, thread;
  if (starts_with(path, "anon_inode:[io_uring]")) return "the job uses io_uring";
  if (starts_with(path, "anon_inode:[userfaultfd]")) return "the job uses userfaultfd";
  if (starts_with(path, "anon_inode:inotify") && getuid()) return "the job watches files with inotify";
  if (is_eventfd_semaphore(descriptor)) return "the job uses an eventfd as a semaphore";
  if (starts_with(path, "/dev/ptmx") || starts_with(path, "/dev/pts/")) return TERMINAL;
  if (S_ISBLK(descriptor->file.st_mode) || (S_ISCHR(descriptor->file.st_mode) && major(descriptor->file.st_rdev) != MEMORY_DEVICES))
    return format("the job has the device %s open", path);
  if (sscanf(path, "/proc/%d/task/%d", &process, &thread) == 2 && process != thread)
    return format("the job has %s open, and CRIU cannot reopen the files of a thread", path);
  if (is_private_path(path) && is_sqlite_database(descriptor))
    return format("the job has the SQLite database %s open, and SQLite stops writing to a file that was copied; keep it in a shared directory", path);
  return NULL;
}

static ino_t mount_namespace(pid_t pid) {
  struct stat namespace;
  return stat(format("/proc/%d/ns/mnt", pid), &namespace) < 0 ? 0 : namespace.st_ino;
}

static int check_process(pid_t pid) {
  if (state_of(pid) == 'Z') return 0;
  bool has_own_mounts = mount_namespace(pid) && mount_namespace(pid) != mount_namespace(getpid());
  if (has_own_mounts) watches_distrust();
  if (obstacle) return 0;
  if (getuid() && status_number(pid, "Seccomp", 10) == SECCOMP_FILTER) obstacle = "the job uses a seccomp filter";
  else if (status_number(pid, "TracerPid", 10)) obstacle = "the job is being traced by a debugger or by mosrun --spread (ptrace)";
  else if (has_own_mounts) obstacle = "the job has created its own namespaces";
  return 0;
}

static int is_mpi_launcher(pid_t pid) {
  char name[32];
  read_proc_file(pid, "comm", name, sizeof name);
  return starts_with(name, "mpirun") || starts_with(name, "mpiexec") || starts_with(name, "orterun") || starts_with(name, "prterun");
}

const char *permanent_obstacle(const struct snapshot *snapshot) {
  if (snapshot->unreadable) return "a process of the job is not dumpable, so it cannot be inspected";
  obstacle = NULL;
  EACH(descriptor, snapshot->descriptors) {
    if (!obstacle) obstacle = descriptor_obstacle(descriptor);
  }
  each_process(check_process);
  if (!obstacle && has_unmovable_connection(snapshot)) obstacle = NETWORK;
  if (!obstacle && uses_system_v(SYSTEM_V_MEMORY, snapshot)) obstacle = SHARED_MEMORY;
  const char *channel = obstacle == TERMINAL ? "pseudo-terminals" : obstacle == NETWORK ? "TCP"
                                             : obstacle == SHARED_MEMORY ? "System V shared memory" : NULL;
  if (channel && each_process(is_mpi_launcher)) return format("the processes of mpirun communicate through %s, which cannot be checkpointed", channel);
  if (!obstacle && uses_system_v(SYSTEM_V_SEMAPHORES, snapshot)) obstacle = "the job uses System V semaphores, which cannot leave this node";
  if (!obstacle && uses_system_v(SYSTEM_V_QUEUE, snapshot))
    obstacle = "the job uses a System V message queue, which cannot leave this node";
  return obstacle;
}

/* ---- transient obstacles ---- */

static bool has_both_ends(const struct descriptor *fifo) {
  bool reads = false, writes = false;
  EACH(other, job->descriptors) {
    if (other->file.st_dev != fifo->file.st_dev || other->file.st_ino != fifo->file.st_ino) continue;
    reads |= (other->flags & O_ACCMODE) != O_WRONLY;
    writes |= (other->flags & O_ACCMODE) != O_RDONLY;
  }
  return reads && writes;
}

/* CRIU restores an O_TMPFILE as a deleted file. /proc hides O_EXCL, so scratch files like those of tmpfile(3) are told by their mode. */
static bool may_be_linked_later(const struct descriptor *descriptor) {
  bool is_scratch = (descriptor->flags & O_ACCMODE) == O_RDWR && (descriptor->file.st_mode & 0777) == 0600;
  return (descriptor->flags & O_TMPFILE) == O_TMPFILE && descriptor->file.st_nlink == 0 && !is_scratch;
}

static const char *transient_descriptor_obstacle(const struct descriptor *descriptor) {
  const char *path = descriptor->path;
  if (*path != '/' || starts_with(path, "/memfd:")) return NULL;
  bool is_private = is_private_path(path);
  if (descriptor->holds_lock && !is_private && !descriptor->is_deleted)
    return format("the job holds a lock on %s, which another program could take while the job is not running", path);
  pid_t process;
  if (!has_pid_namespace() && sscanf(path, "/proc/%d", &process) == 1 && !is_in_job(process) && state_of(process) != 'X')
    return format("the job has %s open, which belongs to a process outside the job", path);
  if (may_be_linked_later(descriptor)) return "the job is writing an unnamed file (O_TMPFILE), which it could not link after a migration";
  if (S_ISFIFO(descriptor->file.st_mode) && !is_hidden_path(path) && !descriptor->is_deleted && !has_both_ends(descriptor))
    return format("the job uses the named pipe %s, whose other end is outside the job", path);
  if (S_ISDIR(descriptor->file.st_mode) && is_private && descriptor->position != 0)
    return format("the job is reading the directory %s, and a copy would list its files in another order", path);
  /* Programs that walk a tree compare device numbers, which differ between nodes. libuv keeps "/" open as a spare. */
  if (S_ISDIR(descriptor->file.st_mode) && !is_private && !is_kernel_path(path) && strcmp(path, "/") != 0)
    return format("the job has the directory %s open, and could miss files after a migration", path);
  return NULL;
}

/* When the owner of a robust mutex is killed, the kernel marks the mutex in its file as abandoned. */
static const struct mapping *exposed_mapping_at(pid_t pid, uint64_t address) {
  const struct mapping *mapping = mapping_at(job, pid, address);
  if (!mapping) return NULL;
  bool is_copied_before_kill = is_private_path(mapping->path) && !is_below(mapping->path, layout.private_dir);
  return mapping->is_shared && *mapping->path == '/' && !mapping->is_deleted && !is_copied_before_kill ? mapping : NULL;
}

static int check_robust_mutexes(pid_t thread) {
  uint64_t head = 0, entry;
  size_t size;
  if (obstacle || syscall(SYS_get_robust_list, thread, &head, &size) < 0 || !head) return 0;
  entry = head;
  /* The lowest bit of a link marks a priority-inheriting mutex. */
  for (int i = 0; i < ROBUST_LIST_LIMIT && read_memory(thread, entry & ~1ul, &entry, sizeof entry) && (entry & ~1ul) != head; i++) {
    const struct mapping *mapping = exposed_mapping_at((pid_t)status_number(thread, "Tgid", 10), entry);
    if (!mapping) continue;
    obstacle = format("the job holds a robust mutex in %s, which a migration would release", mapping->path);
    break;
  }
  return 0;
}

/* With these options, tail takes a file whose device number has changed for a new one. */
static bool follows_name(pid_t tail) {
  char arguments[4096] = "";
  read_proc_file(tail, "cmdline", arguments, sizeof arguments - 1);
  for (const char *word = arguments; *word; word += strlen(word) + 1)
    if (starts_with(word, "--follow=n") || (word[0] == '-' && word[1] != '-' && strchr(word, 'F'))) return true;
  return false;
}

static bool is_repository(const char *directory) {
  if (access(format("%s/.git", directory), F_OK) == 0) return true;
  return access(format("%s/HEAD", directory), F_OK) == 0 && access(format("%s/objects", directory), F_OK) == 0;
}

/* Git searches upwards for its repository and then enters it. It gives up if the device number changes on the way. */
static bool is_below_repository(pid_t git) {
  char directory[PATH_MAX] = "";
  if (readlink(format("/proc/%d/cwd", git), directory, sizeof directory - 1) < 0 || is_repository(directory)) return false;
  for (char *slash; (slash = strrchr(directory, '/'));) {
    *slash = 0;
    if (is_repository(directory)) return true;
  }
  return false;
}

/* These programs compare device numbers without having a directory open. cp skips a file whose number changes between stat and open. */
static int check_device_comparisons(pid_t pid) {
  char name[32];
  read_proc_file(pid, "comm", name, sizeof name);
  name[strcspn(name, "\n")] = 0;
  bool copies = strcmp(name, "cp") == 0 || strcmp(name, "mv") == 0 || strcmp(name, "install") == 0;
  if (!obstacle && copies && state_of(pid) != 'Z') obstacle = format("the job is running %s, which could skip a file after a migration", name);
  if (!obstacle && strcmp(name, "tail") == 0 && follows_name(pid)) obstacle = "the job is running tail -F, which would print its file again after a migration";
  if (!obstacle && strcmp(name, "git") == 0 && is_below_repository(pid))
    obstacle = "the job is running git in a subdirectory, and git could miss its repository after a migration";
  return 0;
}

/* CRIU makes a zombie exit again, but drops the top bit of an exit code and the flag for a core dump, and aborts instead of raising a real-time signal. */
static bool is_restorable_status(int status) { return WIFEXITED(status) ? WEXITSTATUS(status) < 128 : !WCOREDUMP(status) && WTERMSIG(status) < FIRST_REAL_TIME_SIGNAL; }

/* The status is the last field of stat. It reads as 0 without the permission that the link exe also needs. */
static int check_zombie(pid_t pid) {
  char text[2048], name[32];
  if (obstacle || state_of(pid) != 'Z') return 0;
  bool is_hidden = readlink(format("/proc/%d/exe", pid), text, sizeof text) < 0 && errno == EACCES;
  read_proc_file(pid, "stat", text, sizeof text);
  const char *status = strrchr(text, ' ');
  if (!is_hidden && status && is_restorable_status(atoi(status))) return 0;
  read_proc_file(pid, "comm", name, sizeof name);
  obstacle = format("the job has not yet waited for its child %.*s, whose exit status CRIU cannot restore", (int)strcspn(name, "\n"), name);
  return 0;
}

const char *transient_obstacle(const struct snapshot *snapshot) {
  job = snapshot;
  obstacle = deleted_files_obstacle(snapshot);
  EACH(descriptor, snapshot->descriptors) {
    if (!obstacle) obstacle = transient_descriptor_obstacle(descriptor);
  }
  each_thread(check_robust_mutexes);
  each_process(check_device_comparisons);
  each_process(check_zombie);
  job = NULL;
  return obstacle;
}
