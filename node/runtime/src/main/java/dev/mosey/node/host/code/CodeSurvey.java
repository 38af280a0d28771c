package dev.mosey.node.host.code;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.mosey.node.host.code.CodeScanner.Version;
import dev.mosey.policy.eligibility.InstructionUse;
import dev.mosey.policy.eligibility.ProcessCode;
import dev.mosey.policy.eligibility.ScannedFile;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The code that all processes of a job had mapped at one moment. */
final class CodeSurvey {
  private final CodeScanner scanner;
  private final Set<MappedCode> processes = new LinkedHashSet<>();
  private final Map<MappedCode.File, Optional<Version>> versions = new LinkedHashMap<>();

  /** The job's root directory. The supervisor's stays reachable while the job's programs exit. */
  private final String root;

  private final @Nullable String user;
  private final List<Path> processDirectories = new ArrayList<>();

  /** The start of the paths that the kernel reports. It is empty except in a chroot. */
  private String prefix = "";

  private boolean isComplete = true;

  /**
   * Lists the code of a job. Blocks, but reads no file's content.
   *
   * @param rootName the name of the supervisor's child from which the job descends
   */
  CodeSurvey(CodeScanner scanner, @Nullable String user, Path supervisor, String rootName) {
    this.scanner = scanner;
    this.user = user;
    this.root = supervisor.resolve("root").toString();
    try {
      prefix = Files.readSymbolicLink(Path.of(root)).toString().replaceFirst("/$", "");
      for (Path child : MappedCode.childrenOf(supervisor)) {
        if (MappedCode.read(child, "comm").equals(rootName + "\n")) {
          addTree(child);
        }
      }
    } catch (IOException | UncheckedIOException e) {
      isComplete = false;
    }
    for (MappedCode process : processes) {
      process.files().forEach(file -> versions.computeIfAbsent(file, this::identify));
    }
  }

  private void addTree(Path top) {
    List<Path> pending = new ArrayList<>(List.of(top));
    while (!pending.isEmpty()) {
      Path process = pending.removeLast();
      try {
        pending.addAll(MappedCode.childrenOf(process));
        processes.add(MappedCode.of(process, prefix));
        processDirectories.add(process);
      } catch (IOException | UncheckedIOException exitedOrHidden) {
        isComplete = false;
      }
    }
  }

  private Optional<Version> identify(MappedCode.File file) {
    try {
      return scanner.identify(user, Path.of(root + file.path()), file.inode());
    } catch (InvalidPathException e) {
      return Optional.empty();
    }
  }

  /** True if {@link #scan} has work to do. */
  boolean hasUnscannedFiles() {
    return versions.values().stream()
        .flatMap(Optional::stream)
        .anyMatch(version -> scanner.cached(version).isEmpty());
  }

  /** Scans the files that are not cached, which can take seconds. */
  void scan() {
    versions.forEach((file, version) ->
        version.ifPresent(known -> scanner.scan(known, Path.of(root + file.path()))));
  }

  /** Finds and scans the job's {@link NamedPrograms}, and returns their sets. Blocks. */
  InstructionUse scanNamedPrograms() {
    NamedPrograms named = new NamedPrograms(scanner.users(), user, root);
    for (Path process : processDirectories) {
      try {
        String directory = Files.readSymbolicLink(process.resolve("cwd")).toString();
        String arguments = new String(Files.readAllBytes(process.resolve("cmdline")), UTF_8);
        named.search(
            MappedCode.withoutPrefix(directory, prefix),
            MappedCode.homeOf(process),
            List.of(arguments.split("\0")));
      } catch (IOException exited) {
        // The next sample sees its successors.
      }
    }
    Map<String, ScannedFile> files = new LinkedHashMap<>();
    for (MappedCode.File file : named.programs()) {
      identify(file)
          .flatMap(version -> scanner.scan(version, Path.of(root + file.path())))
          .ifPresent(scan -> files.put(file.path(), scan));
    }
    return new ProcessCode(files, /* hasGeneratedCode= */ false, /* isMasked= */ false)
        .use()
        .lasting();
  }

  /** Returns the sets of the scanned code. */
  InstructionUse knownUse() {
    InstructionUse use = InstructionUse.BASIC;
    for (MappedCode process : processes) {
      Map<String, ScannedFile> files = new LinkedHashMap<>();
      process.files().forEach(file -> cached(file).ifPresent(scan -> files.put(file.path(), scan)));
      use = use.plus(new ProcessCode(files, process.hasGeneratedCode(), process.isMasked()).use());
    }
    return use;
  }

  /** Like {@link #knownUse}, but any code that is not scanned can use every set. */
  InstructionUse safeUse() {
    // Read first, because a scan that finishes in between must not be missed by both.
    List<MappedCode.File> unscanned =
        versions.keySet().stream().filter(file -> cached(file).isEmpty()).toList();
    InstructionUse use = knownUse();
    for (MappedCode.File file : unscanned) {
      use = use.plus(InstructionUse.Source.unscanned(file.path()));
    }
    return isComplete && !processes.isEmpty() ? use : use.plus(InstructionUse.ALL);
  }

  private Optional<ScannedFile> cached(MappedCode.File file) {
    return versions.getOrDefault(file, Optional.empty()).flatMap(scanner::cached);
  }
}
