package dev.mosey.node.gateway.doctor;

import dev.mosey.linux.FileSystemKind;
import dev.mosey.linux.MountTable;
import dev.mosey.node.load.GpuProbe;
import dev.mosey.node.user.Account;
import dev.mosey.policy.doctor.NodeFacts;
import dev.mosey.policy.doctor.NodeFacts.PathState;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Reads facts about the machine from its system files. All methods may block. */
final class MachineFiles {

  /** Matches an account with a UID from 1000 to 59999 and a login shell. */
  private static final Pattern PERSON =
      Pattern.compile("([^:]+):[^:]*:(\\d{4}|[1-5]\\d{4}):.*(?<!nologin|false)");

  private static final int READ_WRITE = 06;

  private final Path root;

  /** The root is {@code /} except in tests. */
  MachineFiles(Path root) {
    this.root = root;
  }

  /** Returns the people in /etc/passwd. Directory services are not enumerated. */
  List<String> localUsers() {
    return read(root.resolve("etc/passwd"))
        .lines()
        .map(PERSON::matcher)
        .filter(Matcher::matches)
        .map(line -> line.group(1))
        .toList();
  }

  boolean hasPamFile() {
    return Files.exists(root.resolve("etc/pam.d/mosey"));
  }

  boolean lacksNetworkHook() {
    return Files.exists(root.resolve("run/NetworkManager/devices"))
        && Stream.of("etc", "usr/lib")
            .noneMatch(prefix ->
                Files.isExecutable(
                    root.resolve(prefix + "/NetworkManager/dispatcher.d/pre-down.d/mosey")));
  }

  /** True if the machine has a graphical login, whose power management may suspend it. */
  boolean hasDesktop() {
    return Files.exists(root.resolve("etc/systemd/system/display-manager.service"));
  }

  /** Returns the mount points of network file systems, except for users' private FUSE mounts. */
  List<String> networkMounts() {
    MountTable table = MountTable.readOrEmpty(root);
    return table.entries().stream()
        .filter(mount -> mount.kind() == FileSystemKind.NETWORK && !mount.isPrivate())
        .filter(table::isVisible)
        .map(MountTable.Entry::path)
        .toList();
  }

  /** Examines a path at which some node mounts a network file system. Hangs if its server does. */
  PathState stateOf(String path) {
    boolean hasContent;
    try (DirectoryStream<Path> entries = Files.newDirectoryStream(Path.of(root.toString(), path))) {
      hasContent = entries.iterator().hasNext();
    } catch (NoSuchFileException | NotDirectoryException e) {
      return PathState.ABSENT;
    } catch (AccessDeniedException e) {
      hasContent = true;
    } catch (IOException | DirectoryIteratorException e) {
      return PathState.UNRESPONSIVE;
    }
    // The listing comes first, because it triggers an automount.
    if (networkMounts().stream().anyMatch(Path.of(path)::startsWith)) {
      return PathState.MOUNTED;
    }
    return hasContent ? PathState.LOCAL : PathState.ABSENT;
  }

  /** Returns the mount point that holds the directory if it is mounted noexec; otherwise null. */
  String noexecMount(Path directory) {
    Path realPath = resolveLinks(directory.toAbsolutePath());
    return MountTable.readOrEmpty(root).noexecMountOf(realPath).orElse(null);
  }

  private static Path resolveLinks(Path path) {
    try {
      return path.toRealPath();
    } catch (IOException notCreatedYet) {
      return resolveLinks(path.getParent()).resolve(path.getFileName());
    }
  }

  /** Examines the GPUs, and whether the accounts may use them. */
  NodeFacts.Gpus gpus(List<Account> accounts) {
    List<String> denied = new ArrayList<>();
    Path device =
        Stream.of("dev/nvidiactl", "dev/kfd")
            .map(root::resolve)
            .filter(Files::exists)
            .findFirst()
            .orElse(null);
    if (device != null) {

      accounts.stream()
          .filter(account -> !mayOpen(account, device))
          .forEach(account -> denied.add(account.name()));
    }
    int detected = GpuProbe.of(root).names().size();
    Map<String, String> fixes = new TreeMap<>();
    GpuProbe.problems(root).forEach(problem -> fixes.put(problem.text(), problem.fix()));
    return new NodeFacts.Gpus(detected, fixes, denied);
  }

  private static boolean mayOpen(Account account, Path device) {
    try {
      Map<String, Object> attributes = Files.readAttributes(device, "unix:mode,uid,gid");
      int groupShift = account.groups().contains((Integer) attributes.get("gid")) ? 3 : 0;
      int shift = attributes.get("uid").equals(account.uid()) ? 6 : groupShift;
      return (((int) attributes.get("mode") >> shift) & READ_WRITE) == READ_WRITE;
    } catch (IOException e) {
      return false;
    }
  }

  /** Returns an empty text if the file is missing or unreadable. */
  static String read(Path file) {
    try {
      return new String(Files.readAllBytes(file), StandardCharsets.UTF_8);
    } catch (IOException e) {
      return "";
    }
  }
}
