package dev.mosey.machines;

import com.sun.security.auth.module.UnixSystem;
import dev.mosey.protocol.image.Trees;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * Machines made of Linux namespaces. Each has its own home directory, {@code /tmp}, {@code
 * /var/tmp}, {@code /dev/shm}, System V objects and host name, and the last one has an additional
 * system library and supplementary group. Commands run there as an unprivileged user. The machines
 * share the kernel and the network.
 *
 * <p>A machine is a set of directories, which are mounted in namespaces, so no mount outlives the
 * machine's processes. Root is not required where user namespaces work.
 */
public final class SeparateMachines implements AutoCloseable {
  /** The user's home directory on a machine without another login name. */
  public static final Path HOME = Path.of("/home", "user");

  /** The path of the Mosey distribution on every machine. */
  public static final Path DISTRIBUTION = Path.of("/home", "software", "mosey");

  /** The path of the JDK on every machine. */
  public static final Path JDK = DISTRIBUTION.resolveSibling("jdk");

  private static final Path THIS_SYSTEM = Path.of("/");
  private static final Path FUSE = Path.of("/dev/fuse");
  private static final int USER_ID = 61_234;
  private static final int SECOND_GROUP_ID = 61_300;
  private static final Path RUNTIME_DIRECTORIES = Path.of("/run/user");

  /** The directory that pam_tmpdir gives to a session. */
  private static final Path SESSION_TMPDIR = Path.of("/tmp/user/" + USER_ID);

  private static final List<String> PRIVATE_DIRECTORIES = List.of("home", "var/tmp", "tmp");
  private static final List<String> LIBRARY_DIRECTORIES =
      List.of("/usr/lib/x86_64-linux-gnu", "/usr/lib/aarch64-linux-gnu", "/usr/lib64", "/usr/lib");

  private final UnixSystem caller = new UnixSystem();
  private final Path directory;
  private final Path shmDirectory;
  private final List<String> names;
  private final Map<String, Machine> specs = new HashMap<>();

  /** Maps the in-machine path of each shared directory to its real path. */
  private final Map<Path, Path> mounts = new LinkedHashMap<>();

  /**
   * Creates the machines.
   *
   * @param directory a new directory for their disks
   */
  SeparateMachines(Path directory, Path distribution, List<Machine> machines) throws IOException {
    this.directory = Files.createDirectories(directory);
    this.shmDirectory = Files.createTempDirectory(Path.of("/dev/shm"), "mosey-machines-");
    this.names = machines.stream().map(Machine::name).toList();
    machines.forEach(machine -> specs.put(machine.name(), machine));
    mounts.put(DISTRIBUTION, distribution.toRealPath());
    mounts.put(JDK, Path.of(System.getProperty("java.home")));
    for (String name : names) {
      createDisks(name);
      writeScript(name);
    }
  }

  /** Returns whether the machines' user can mount FUSE file systems. */
  public boolean hasFuse() {
    return Files.isWritable(FUSE);
  }

  /** Returns why the machines do not work on this system, or null if they do. */
  String unavailableReason() throws IOException, InterruptedException {
    Process trial =
        new ProcessBuilder(command(names.getLast(), home(names.getLast()), "true"))
            .redirectErrorStream(true)
            .start();
    String output = new String(trial.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    return trial.waitFor() == 0
        ? null
        : output.lines().findFirst().orElse("namespaces are unavailable");
  }

  /**
   * Makes a directory visible on all machines under its own path, like an NFS mount, and gives it
   * to the user. This affects only commands that are started afterwards.
   */
  public Path share(Path sharedDirectory) throws IOException {
    mounts.put(sharedDirectory, chownToUser(Files.createDirectories(sharedDirectory)));
    for (String name : names) {
      writeScript(name);
    }
    return sharedDirectory;
  }

  /** Makes the machines' user the owner of a file that the caller has created. */
  public Path chownToUser(Path file) throws IOException {
    if (isRoot()) {
      Files.setAttribute(file, "unix:uid", USER_ID, LinkOption.NOFOLLOW_LINKS);
      Files.setAttribute(file, "unix:gid", USER_ID, LinkOption.NOFOLLOW_LINKS);
    }
    return file;
  }

  /**
   * Returns the names of the machines. Machine {@code alpha} has the host name {@code pc-alpha}.
   */
  public List<String> names() {
    return names;
  }

  /** Returns the user's home directory on a machine. */
  public Path home(String name) {
    return specs.get(name).home();
  }

  /** Returns the command line that runs a command on a machine, in the given directory there. */
  public List<String> command(String name, Path workingDirectory, String... arguments) {
    List<String> command =
        new ArrayList<>(List.of("sh", script(name).toString(), workingDirectory.toString()));
    command.addAll(List.of(arguments));
    return command;
  }

  /** Returns the real path of a file in a machine's home or temporary directories. */
  public Path file(String name, Path pathOnMachine) {
    return directory.resolve(name).resolve(pathOnMachine.getRoot().relativize(pathOnMachine));
  }

  /** Kills every process of a machine, as a power failure would, and waits until they are gone. */
  public void powerOff(String name) {
    SystemCommands.killAll(process -> runsOn(name, process));
  }

  /** Kills all processes and frees the shared memory. The caller deletes the disks. */
  @Override
  public void close() {
    names.forEach(this::powerOff);
    try {
      Trees.delete(shmDirectory);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private boolean isRoot() {
    return caller.getUid() == 0;
  }

  List<ProcessHandle> processes(String name) {
    return ProcessHandle.allProcesses().filter(process -> runsOn(name, process)).toList();
  }

  /**
   * A migrated job has scratch directories of its own, but its machine's are mounted below them.
   */
  private boolean runsOn(String name, ProcessHandle process) {
    String shmMount = "/" + shmDirectory.getFileName() + "/" + name + " /dev/shm ";
    try {
      return Files.readString(
              Path.of("/proc/" + process.pid() + "/mountinfo"), StandardCharsets.ISO_8859_1)
          .contains(shmMount);
    } catch (IOException exitedOrForeign) {
      return false;
    }
  }

  private Path system(String name) {
    return Objects.requireNonNullElse(specs.get(name).system(), THIS_SYSTEM);
  }

  private String userName(String name) {
    return "mosey-" + home(name).getFileName();
  }

  private boolean hasSession(String name) {
    return specs.get(name).login() != null;
  }

  /** A system without logind has no directory on which to mount the usual one. */
  private static Path runtimeDirectory() {
    return Files.isDirectory(RUNTIME_DIRECTORIES)
        ? RUNTIME_DIRECTORIES.resolve(Integer.toString(USER_ID))
        : Path.of("/var/tmp/runtime-" + USER_ID);
  }

  private Path script(String name) {
    return directory.resolve(name).resolve("enter");
  }

  private void createDisks(String name) throws IOException {
    Path disk = directory.resolve(name);
    chownToUser(Files.createDirectories(file(name, home(name))));
    for (Path tempDirectory :
        List.of(disk.resolve("tmp"), disk.resolve("var/tmp"), shmDirectory.resolve(name))) {
      Files.setAttribute(Files.createDirectories(tempDirectory), "unix:mode", 01777);
    }
    Files.writeString(Files.createDirectories(disk.resolve("lib")).resolve("libextra.so.1"), name);
    Files.createDirectories(disk.resolve("dev"));
    Files.createDirectories(disk.resolve("etc"));
    copyAndAppend(name, "hosts", "127.0.1.1 pc-" + name);
    String user = userName(name);
    String groups = user + ":x:" + USER_ID + ":";
    if (hasSession(name)) {
      groups += "\nmosey-lab:x:" + SECOND_GROUP_ID + ":" + user;
      for (Path sessionDirectory : List.of(runtimeDirectory(), SESSION_TMPDIR)) {
        Path created = chownToUser(Files.createDirectories(file(name, sessionDirectory)));
        Files.setAttribute(created, "unix:mode", 0700);
      }
    }
    copyAndAppend(name, "group", groups);
    copyAndAppend(name, "passwd", "%s:x:%d:%2$d::%s:/bin/sh".formatted(user, USER_ID, home(name)));
  }

  private void copyAndAppend(String machine, String name, String line) throws IOException {
    Path original = system(machine).resolve("etc", name);
    String text = Files.exists(original) ? Files.readString(original) : "";
    Files.writeString(file(machine, Path.of("/etc", name)), text + line + "\n");
  }

  private void writeScript(String name) throws IOException {
    List<String> lines = new ArrayList<>(List.of("set -eu"));
    String unshare =
        "unshare --mount --uts --ipc --propagation slave" + (isRoot() ? "" : " --map-root-user");
    Path holder = directory.resolve(name).resolve("holder");
    Files.deleteIfExists(holder);
    lines.add("case $1 in /*)");
    if (isRoot()) {
      // Commands that share a namespace also share the tools' resident JVM.
      lines.add(
          "[ -e %s ] && read -r pid <%1$s && [ /proc/$pid/root/tmp -ef %s ] &&"
              .formatted(quoted(holder), quoted(file(name, Path.of("/tmp")))));
      lines.add("exec nsenter -t $pid -m -u -i sh -c \"$(cat \"$0\")\" \"$0\" joined \"$@\"");
    }
    lines.add("exec " + unshare + " sh \"$0\" mount \"$@\";; mount)");
    lines.add("cd " + quoted(directory.resolve(name)));
    lines.add("hostname pc-" + name);
    lines.addAll(mountCommands(name));
    if (isRoot()) {
      lines.add("(setsid sleep infinity </dev/null >/dev/null 2>&1 & echo $! >holder)");
    }
    lines.add("esac");
    lines.add("cd \"$2\"; shift 2");
    lines.addAll(userCommands(name));
    Files.write(script(name), lines);
  }

  /** Returns the commands that set up the user's environment and run the arguments as the user. */
  private List<String> userCommands(String name) {
    List<String> lines = new ArrayList<>();
    lines.add(
        "unset TMPDIR XDG_RUNTIME_DIR XDG_STATE_HOME XDG_CONFIG_HOME XDG_CACHE_HOME MOSEY_KEY_DIR"
            + " MOSEY_NODE");
    lines.add("export HOME=%s JAVA_HOME=%s MOSEY_LOGIN=%1$s/no-login".formatted(home(name), JDK));
    String groups = name.equals(names.getLast()) ? "--groups " + USER_ID : "--clear-groups";
    if (hasSession(name)) {
      lines.add(
          "export XDG_RUNTIME_DIR=%s TMPDIR=%s".formatted(runtimeDirectory(), SESSION_TMPDIR));
      groups = "--groups " + USER_ID + "," + SECOND_GROUP_ID;
    }
    lines.add(
        "export PATH=%s/bin:%s/bin:/usr/local/bin:/usr/bin:/bin".formatted(DISTRIBUTION, JDK));
    lines.add(
        isRoot()
            ? "USER=%s LOGNAME=%1$s exec setpriv --reuid %d --regid %2$d %s \"$@\""
                .formatted(userName(name), USER_ID, groups)
            : "exec unshare --map-user=%d --map-group=%d \"$@\""
                .formatted(caller.getUid(), caller.getGid()));
    return lines;
  }

  /** The paths are relative to the machine's disk, whose own path the last mounts may cover. */
  private List<String> mountCommands(String name) throws IOException {
    List<String> commands = new ArrayList<>();
    for (Map.Entry<Path, Path> mount : mounts.entrySet()) {
      // A directory that the machine's own directories do not cover is visible anyway.
      if (PRIVATE_DIRECTORIES.stream()
          .anyMatch(privatePath -> mount.getKey().startsWith("/" + privatePath))) {
        Path target = Files.createDirectories(file(name, mount.getKey()));
        commands.add("mount --rbind " + quoted(mount.getValue()) + " " + quoted(target));
      }
    }
    Path system = system(name);
    if (!system.equals(THIS_SYSTEM)) {
      commands.add("mount --bind " + quoted(system.resolve("usr")) + " /usr");
    }
    if (isRoot()) {
      commands.add(
          "mount -t overlay -o xino=on,lowerdir=etc:%s overlay /etc"
              .formatted(quoted(system.resolve("etc"))));
    }
    if (!system.equals(THIS_SYSTEM)) {
      commands.add("mount --bind " + quoted(system.resolve("opt")) + " /opt");
    }
    if (isRoot() && Files.exists(FUSE)) {
      // Distributions let every user open the device. A system without udev does not.
      commands.add("mount -t tmpfs tmpfs dev; cp -a /dev/fuse dev; chmod 666 dev/fuse");
      commands.add("mount --bind dev/fuse /dev/fuse");
    }
    if (name.equals(names.getLast())) {
      String libraries =
          LIBRARY_DIRECTORIES.stream()
              .filter(candidate -> Files.isDirectory(Path.of(candidate)))
              .findFirst()
              .orElseThrow();
      // Without xino, files of layers on different file systems have other device numbers in stat
      // than in /proc/PID/maps, which CRIU rejects.
      commands.add(
          "mount -t overlay -o xino=on,lowerdir=lib:%s overlay %s".formatted(libraries, libraries));
    }
    if (hasSession(name) && runtimeDirectory().startsWith(RUNTIME_DIRECTORIES)) {
      commands.add("mount --bind run/user " + RUNTIME_DIRECTORIES);
    }
    commands.add("mount --bind " + quoted(shmDirectory.resolve(name)) + " /dev/shm");
    return Stream.concat(
            commands.stream(),
            PRIVATE_DIRECTORIES.stream()
                .map(privatePath ->
                    "mount --no-canonicalize --rbind " + privatePath + " /" + privatePath))
        .toList();
  }

  private static String quoted(Path path) {
    return "'" + path.toString().replace("'", "'\\''") + "'";
  }
}
