package dev.mosey.machines;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Starts one node on each of the {@link SeparateMachines}, as their user would. */
public final class MachineNodes {
  private static final Path KEY_DIRECTORY = SeparateMachines.HOME.resolve(".config/mosey");

  private MachineNodes() {}

  /**
   * Returns when all nodes have joined one cluster.
   *
   * @param builder provides the environment of the nodes; its command is replaced
   * @param ports two free ports for each machine
   * @param options further options for {@code mosd}
   */
  public static void start(
      SeparateMachines machines, ProcessBuilder builder, List<Integer> ports, String... options)
      throws IOException, InterruptedException {
    List<String> names = machines.names();
    List<Process> launchers = new ArrayList<>();
    for (int i = 0; i < names.size(); i++) {
      List<String> command = new ArrayList<>(List.of("mosixd", "start", "--name", names.get(i)));
      if (i > 0) {
        copyKey(machines, names.getFirst(), names.get(i));
        command.addAll(List.of("--seed", "127.0.0.1:" + ports.getFirst()));
      }
      command.addAll(List.of("--", "--port", ports.get(2 * i).toString()));
      command.addAll(List.of("--http-port", ports.get(2 * i + 1).toString()));
      command.addAll(List.of(options));
      builder.command(
          machines.command(names.get(i), SeparateMachines.HOME, command.toArray(String[]::new)));
      builder.redirectErrorStream(true).redirectOutput(startLog(machines, names.get(i)).toFile());
      launchers.add(builder.start());
      if (i == 0) {
        // The first node creates the key that the others need.
        await(launchers.getFirst(), startLog(machines, names.getFirst()));
      }
    }
    for (int i = 1; i < names.size(); i++) {
      await(launchers.get(i), startLog(machines, names.get(i)));
    }
  }

  private static Path startLog(SeparateMachines machines, String name) {
    return machines.file(name, Path.of("/start.log"));
  }

  private static void await(Process launcher, Path logFile)
      throws IOException, InterruptedException {
    if (launcher.waitFor() != 0) {
      throw new IOException("a node did not start: " + Files.readString(logFile).strip());
    }
  }

  private static void copyKey(SeparateMachines machines, String from, String to)
      throws IOException {
    Path source = machines.file(from, KEY_DIRECTORY);
    Path target = machines.file(to, KEY_DIRECTORY);
    machines.chownToUser(Files.createDirectories(target.getParent()));
    machines.chownToUser(Files.copy(source, target, StandardCopyOption.COPY_ATTRIBUTES));
    try (Stream<Path> files = Files.list(source)) {
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        machines.chownToUser(
            Files.copy(
                file, target.resolve(file.getFileName()), StandardCopyOption.COPY_ATTRIBUTES));
      }
    }
  }
}
