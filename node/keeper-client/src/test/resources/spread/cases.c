/*
 * Usage: cases NAME, or no argument for the list of names.
 * Each case does something that a copy could get wrong, once its process has left, and prints what it has observed.
 */
#define _GNU_SOURCE
#include <cpuid.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <semaphore.h>
#include <setjmp.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/time.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>
#include <x86intrin.h>

enum { PAGE = 4096, LARGE = 4 << 20, READ_WRITE = PROT_READ | PROT_WRITE };

static volatile sig_atomic_t signal_count;
static sigjmp_buf recovery;

#define SHOW(...) dprintf(STDOUT_FILENO, __VA_ARGS__)

static void compute(long rounds) {
  for (volatile long i = 0; i < rounds; i++) continue;
}

static int is_traced(void) {
  char status[PAGE] = "";
  int file = open("/proc/self/status", O_RDONLY);
  ssize_t size = read(file, status, sizeof status - 1);
  close(file);
  return size > 0 && !strstr(status, "TracerPid:\t0");
}

/* A process is also traced, for a moment, before a departure that does not take place. */
static void leave(void) {
  for (int sightings = 0; getenv("MOSEY_SPREAD_FORCE") && sightings < 3; sightings = is_traced() ? sightings + 1 : 0) compute(1000000);
}

static void count_signal(int number) { signal_count += number > 0; }

static void recover(int number) { siglongjmp(recovery, number); }

static void handle(int number, void (*handler)(int)) { sigaction(number, &(struct sigaction){.sa_handler = handler, .sa_flags = SA_ONSTACK}, NULL); }

static void *share(size_t size) { return mmap(NULL, size, READ_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0); }

static void await_flag(volatile int *flag, int value) {
  while (*flag != value) usleep(1000);
}

static void show_status(pid_t child, int options) {
  int status = 0;
  waitpid(child, &status, options);
  SHOW("status %x\n", status & ~0x80);
}

static int create(const char *name, const char *text) {
  int file = open(name, O_RDWR | O_CREAT | O_TRUNC, 0600);
  if (write(file, text, strlen(text)) < 0) exit(1);
  return file;
}

static void signal_interrupts_read(void) {
  int ends[2];
  char byte;
  if (pipe(ends) < 0) exit(1);
  handle(SIGALRM, count_signal);
  leave();
  alarm(1);
  ssize_t result = read(ends[0], &byte, 1);
  SHOW("%zd %s %d\n", result, strerror(errno), signal_count);
}

static void signal_reports_remaining_sleep(void) {
  struct timespec remaining = {0};
  handle(SIGALRM, count_signal);
  setitimer(ITIMER_REAL, &(struct itimerval){{0, 50000}, {0, 50000}}, NULL);
  leave();
  int result = nanosleep(&(struct timespec){0, 900000000}, &remaining);
  SHOW("%d %d\n", result, remaining.tv_nsec > 0);
}

static void signal_reaches_computation(void) {
  handle(SIGALRM, count_signal);
  leave();
  alarm(1);
  while (!signal_count) continue;
  SHOW("handled\n");
}

static void write_to_slow_reader(int is_vectored) {
  static char data[LARGE];
  int ends[2];
  if (pipe(ends) < 0) exit(1);
  if (fork() == 0) {
    size_t total = 0;
    close(ends[1]);
    sleep(3);
    for (ssize_t size; (size = read(ends[0], data, 100000)) > 0;) total += (size_t)size;
    SHOW("read %zu\n", total);
    exit(0);
  }
  /* This child's exit sends the writer a signal that it ignores. */
  if (fork() == 0) exit(usleep(500000));
  leave();
  struct iovec parts[] = {{data, 1000}, {data, LARGE / 2}, {data, LARGE / 4}};
  SHOW("wrote %zd\n", is_vectored ? writev(ends[1], parts, 3) : write(ends[1], data, sizeof data));
  close(ends[1]);
  while (wait(NULL) > 0) continue;
}

static void write_is_not_shortened(void) { write_to_slow_reader(0); }

static void vectored_write_is_not_shortened(void) { write_to_slow_reader(1); }

/* The write begins before there is a slot, so the attempt to leave interrupts it. */
static void interrupted_write_keeps_vector_registers(void) {
  static char data[LARGE];
  int ends[2];
  if (pipe(ends) < 0) exit(1);
  if (fork() == 0) {
    close(ends[1]);
    leave();
    sleep(1);
    while (read(ends[0], data, sizeof data) > 0) continue;
    exit(0);
  }
  SHOW("wrote %zd\n", write(ends[1], data, sizeof data));
  SHOW("exception masks %x\n", __builtin_ia32_stmxcsr() & 0x1f80);
  close(ends[1]);
  wait(NULL);
}

static void wait_is_not_interrupted(void) {
  struct epoll_event event;
  int ends[2], events = epoll_create1(0);
  if (pipe(ends) < 0) exit(1);
  epoll_ctl(events, EPOLL_CTL_ADD, ends[0], &(struct epoll_event){.events = EPOLLIN});
  leave();
  if (fork() == 0) exit(sleep(1) || write(ends[1], "", 1) < 0 || sleep(1));
  SHOW("%d\n", epoll_wait(events, &event, 1, -1));
}

static void signal_a_computing_child(int number) {
  volatile int *flag = share(PAGE);
  pid_t child = fork();
  if (child == 0) {
    leave();
    for (*flag = 1;;) continue;
  }
  await_flag(flag, 1);
  kill(child, number);
  if (number == SIGSTOP) {
    show_status(child, WUNTRACED);
    kill(child, SIGCONT);
    show_status(child, WCONTINUED);
    kill(child, SIGKILL);
  }
  show_status(child, 0);
}

static void child_is_terminated(void) { signal_a_computing_child(SIGTERM); }

static void child_is_killed(void) { signal_a_computing_child(SIGKILL); }

static void child_is_stopped(void) { signal_a_computing_child(SIGSTOP); }

static void child_aborts(void) {
  setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
  signal_a_computing_child(SIGABRT);
}

static void show_fault(void (*action)(char *), char *memory) {
  int number = sigsetjmp(recovery, 1);
  if (!number) {
    leave();
    action(memory);
  }
  SHOW("signal %d\n", number);
}

static void store(char *memory) { *(volatile char *)memory = 1; }

static void trap(char *memory) { __asm__ volatile("int3" : : "r"(memory)); }

static void overflow(char *memory) {
  volatile char frame[1000] = {0};
  if (memory) overflow((char *)frame);
  frame[1]++;
}

static void faults_reach_their_handlers(void) {
  char *shared = share(PAGE), *truncated = mmap(NULL, PAGE, READ_WRITE, MAP_SHARED, create("empty", ""), 0);
  sigaltstack(&(stack_t){.ss_sp = malloc(1 << 16), .ss_size = 1 << 16}, NULL);
  setrlimit(RLIMIT_STACK, &(struct rlimit){LARGE, LARGE});
  handle(SIGSEGV, recover);
  handle(SIGBUS, recover);
  handle(SIGTRAP, recover);
  mprotect(shared, PAGE, PROT_READ);
  show_fault(store, shared);
  show_fault(store, truncated);
  show_fault(store, NULL);
  show_fault(trap, NULL);
  show_fault(overflow, shared);
}

static void instructions_span_private_and_shared_memory(void) {
  char *private = mmap(NULL, 2 * PAGE, READ_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  char *shared = mmap(private + PAGE, PAGE, READ_WRITE, MAP_SHARED | MAP_ANONYMOUS | MAP_FIXED, -1, 0);
  leave();
  __asm__ volatile("movq %1, (%0)" : : "r"(shared - 4), "r"(0x6867666564636261) : "memory");
  SHOW("%s\n", shared - 4);
  leave();
  char *from = strcpy(private, "private text"), *to = shared + 100;
  size_t count = 13;
  __asm__ volatile("rep movsb" : "+S"(from), "+D"(to), "+c"(count) : : "memory");
  leave();
  _mm_storeu_pd((double *)(shared + 200), _mm_set_pd(1.5, 2.5));
  SHOW("%s %.1f\n", shared + 100, ((volatile double *)(shared + 200))[1]);
}

static void mappings_show_later_writes(void) {
  volatile int *flag = share(PAGE);
  close(create("shared", "old"));
  close(create("private", "old"));
  pid_t child = fork();
  if (child == 0) {
    volatile char *shared = mmap(NULL, PAGE, PROT_READ, MAP_SHARED, open("shared", O_RDONLY), 0);
    volatile char *private = mmap(NULL, PAGE, PROT_READ, MAP_PRIVATE, open("private", O_RDONLY), 0);
    for (int step = 1; step < 5; step += 2) {
      leave();
      SHOW("%c %c\n", *shared, *private);
      *flag = step;
      await_flag(flag, step + 1);
      SHOW("%c %c\n", *shared, *private);
    }
    exit(0);
  }
  await_flag(flag, 1);
  *(char *)mmap(NULL, PAGE, READ_WRITE, MAP_SHARED, open("shared", O_RDWR), 0) = 'n';
  *flag = 2;
  await_flag(flag, 3);
  if (write(open("private", O_WRONLY), "new", 3) < 0) exit(1);
  *flag = 4;
  show_status(child, 0);
}

static void locks_follow_descriptors_and_mappings(void) {
  volatile int *flag = share(PAGE);
  struct flock lock = {.l_type = F_WRLCK};
  int kept = create("kept", "text");
  close(create("released", "text"));
  pid_t child = fork();
  if (child == 0) {
    fcntl(kept, F_SETLK, &lock);
    leave();
    int released = open("released", O_RDONLY);
    flock(released, LOCK_EX);
    munmap(mmap(NULL, PAGE, PROT_READ, MAP_PRIVATE, released, 0), PAGE);
    close(released);
    SHOW("%s\n", (char *)mmap(NULL, PAGE, PROT_READ, MAP_PRIVATE, kept, 0));
    *flag = 1;
    await_flag(flag, 2);
    getpgrp();
    *flag = 3;
    await_flag(flag, 4);
    exit(0);
  }
  await_flag(flag, 1);
  SHOW("%d\n", flock(open("released", O_RDONLY), LOCK_EX | LOCK_NB));
  *flag = 2;
  await_flag(flag, 3);
  SHOW("%d\n", fcntl(kept, F_SETLK, &lock));
  *flag = 4;
  show_status(child, 0);
}

static void robust_lock_outlives_its_owner(void) {
  pthread_mutex_t *mutex = share(PAGE);
  pthread_mutexattr_t attributes;
  pthread_mutexattr_init(&attributes);
  pthread_mutexattr_setpshared(&attributes, PTHREAD_PROCESS_SHARED);
  pthread_mutexattr_setrobust(&attributes, PTHREAD_MUTEX_ROBUST);
  pthread_mutex_init(mutex, &attributes);
  pid_t child = fork();
  if (child == 0) {
    leave();
    _exit(pthread_mutex_lock(mutex));
  }
  show_status(child, 0);
  SHOW("%s\n", strerror(pthread_mutex_trylock(mutex)));
}

static void process_reads_its_own_memory(void) {
  static volatile char text[4] = "old";
  char seen[4] = "";
  if (symlink("/proc/self/mem", "memory") < 0 && errno != EEXIST) exit(1);
  int file = open("memory", O_RDONLY);
  leave();
  text[0] = 'n';
  SHOW("%zd %s\n", pread(file, seen, 3, (off_t)text), seen);
}

static void bad_buffers_fail(void) {
  char *read_only = mmap(NULL, PAGE, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0), *shared = share(PAGE);
  int file = create("data", "text");
  leave();
  SHOW("%zd %s\n", pread(file, shared, 4, 0), shared);
  lseek(file, 0, SEEK_SET);
  ssize_t result = read(file, read_only, 4);
  SHOW("%zd %ld\n", result, lseek(file, 0, SEEK_CUR));
}

static void *answer(void *semaphore) {
  sem_wait(semaphore);
  SHOW("woken\n");
  return NULL;
}

static void idle_thread_is_woken(void) {
  sem_t semaphore;
  pthread_t thread;
  sem_init(&semaphore, 0, 0);
  pthread_create(&thread, NULL, answer, &semaphore);
  leave();
  sem_post(&semaphore);
  pthread_join(thread, NULL);
}

static void process_exits_with_an_idle_thread(void) {
  static sem_t semaphore;
  pthread_t thread;
  pid_t child = fork();
  if (child == 0) {
    sem_init(&semaphore, 0, 0);
    pthread_create(&thread, NULL, answer, &semaphore);
    leave();
    exit(3);
  }
  show_status(child, 0);
}

static void cpu_timer_and_limit_expire(void) {
  leave();
  handle(SIGVTALRM, count_signal);
  handle(SIGXCPU, count_signal);
  setitimer(ITIMER_VIRTUAL, &(struct itimerval){.it_value = {0, 300000}}, NULL);
  while (signal_count < 1) continue;
  setrlimit(RLIMIT_CPU, &(struct rlimit){1, RLIM_INFINITY});
  while (signal_count < 2) continue;
  SHOW("both expired\n");
}

static void cpu_answers_as_at_home(void) {
  unsigned words[4];
  uint64_t before = __rdtsc();
  leave();
  __cpuid(1, words[0], words[1], words[2], words[3]);
  SHOW("%x %d\n", words[0], __rdtsc() > before);
}

static void background_process_outlives_the_command(void) {
  volatile int *flag = share(PAGE);
  pid_t parent = getpid();
  if (fork() != 0) {
    await_flag(flag, 1);
    return;
  }
  leave();
  for (*flag = 1; getppid() == parent || is_traced();) compute(10000000);
  SHOW("still running\n");
}

#define CASE(name) {#name, name}
static const struct {
  const char *name;
  void (*run)(void);
} CASES[] = {CASE(signal_interrupts_read), CASE(signal_reports_remaining_sleep), CASE(signal_reaches_computation), CASE(write_is_not_shortened),
             CASE(vectored_write_is_not_shortened), CASE(wait_is_not_interrupted), CASE(child_is_terminated), CASE(child_is_killed),
             CASE(child_is_stopped), CASE(child_aborts), CASE(faults_reach_their_handlers), CASE(instructions_span_private_and_shared_memory),
             CASE(mappings_show_later_writes), CASE(locks_follow_descriptors_and_mappings), CASE(robust_lock_outlives_its_owner),
             CASE(process_reads_its_own_memory), CASE(bad_buffers_fail), CASE(idle_thread_is_woken), CASE(process_exits_with_an_idle_thread),
             CASE(interrupted_write_keeps_vector_registers),
             CASE(cpu_timer_and_limit_expire), CASE(cpu_answers_as_at_home), CASE(background_process_outlives_the_command)};

int main(int count, char **arguments) {
  for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
    if (count == 1) puts(CASES[i].name);
    else if (strcmp(arguments[1], CASES[i].name) == 0) CASES[i].run();
  }
  return 0;
}
