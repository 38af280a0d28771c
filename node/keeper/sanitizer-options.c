/*
 * Linked into the sanitized test builds, which run with their jobs' environment and so cannot rely on ASAN_OPTIONS.
 * The leak check is off, because it traces its own process and fails in PID namespaces and under ptrace.
 * disable_coredump would change the limit that jobs inherit, to 0 or 1 depending on the compiler's version.
 */
const char *__asan_default_options(void) {
  return "detect_leaks=0:abort_on_error=1:disable_coredump=0:handle_segv=0:handle_sigbus=0:handle_sigfpe=0";
}

const char *__ubsan_default_options(void) { return "print_stacktrace=1:abort_on_error=1"; }
