package dev.mosey.bench;

import dev.mosey.machines.TestbedException;
import java.io.IOException;

/** Runs no-op commands on a local Ray or Dask cluster with two slots, from the python3 on PATH. */
final class PythonPeer implements AutoCloseable {
  private static final String PROGRAM =
      """
      import subprocess, sys
      def task(index):
          subprocess.run(["/bin/true"], check=True)
      if sys.argv[1] == "ray":
          import ray
          ray.init(num_cpus=2, include_dashboard=False, log_to_driver=False)
          remote = ray.remote(task)
          run = lambda count: ray.get([remote.remote(i) for i in range(count)])
      else:
          from distributed import Client
          client = Client(n_workers=2, threads_per_worker=1, dashboard_address=None)
          run = lambda count: client.gather(client.map(task, range(count), pure=False))
      for line in sys.stdin:
          run(int(line))
          print("done", flush=True)
      """;

  private final String module;
  private final Process process;

  /** Neither peer authenticates its clients, so each gets a network of its own. */
  PythonPeer(String module) throws IOException {
    this.module = module;
    this.process =
        new ProcessBuilder(
                "unshare",
                "--map-root-user",
                "--net",
                "sh",
                "-c",
                "ip link set lo up && exec python3 -c \"$0\" \"$1\"",
                PROGRAM,
                module)
            .redirectError(ProcessBuilder.Redirect.DISCARD)
            .start();
  }

  static boolean isInstalled(String module) throws IOException, InterruptedException {
    return new ProcessBuilder("sh", "-c", "python3 -c \"import $0\" 2>/dev/null", module)
            .start()
            .waitFor()
        == 0;
  }

  void run(int count) throws IOException {
    process.outputWriter().append(count + "\n").flush();
    if (process.inputReader().lines().noneMatch("done"::equals)) {
      throw new TestbedException(module + " exited before it had run its tasks");
    }
  }

  @Override
  public void close() throws IOException {
    process.getOutputStream().close();
    process.onExit().join();
  }
}
