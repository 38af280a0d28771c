package dev.mosey.node.store.disk;

import dev.mosey.protocol.id.NodeName;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.Optional;
import java.util.stream.Stream;

/** Finds the name that a node took from its machine before the machine was renamed. */
public final class FormerName {
  private FormerName() {}

  private record Candidate(Path directory, DataDirectoryIdentity identity, boolean isRecorded) {}

  /** Returns the name in a configured data directory, if the directory was created here. */
  public static Optional<NodeName> inDirectory(Path directory, MachineIdentity machine) {
    return candidate(directory, machine).map(candidate -> candidate.identity().name());
  }

  /**
   * Searches the directories beside the default one.
   *
   * @param defaultDirectory the data directory for the current host name, which need not exist
   */
  public static Optional<NodeName> beside(Path defaultDirectory, MachineIdentity machine) {
    try (Stream<Path> directories = Files.list(defaultDirectory.getParent())) {
      return directories
          .filter(Files::isDirectory)
          .flatMap(directory -> candidate(directory, machine).stream())
          .filter(candidate -> candidate.directory().endsWith(candidate.identity().name().value()))
          .filter(candidate ->
              candidate.isRecorded()
                  || !Files.exists(defaultDirectory) && !wasStartedByName(candidate))
          .filter(candidate ->
              candidate.directory().equals(defaultDirectory) || !isInUse(candidate.directory()))
          .max(
              Comparator.comparing(Candidate::isRecorded)
                  .thenComparingLong(candidate -> candidate.identity().session()))
          .map(candidate -> candidate.identity().name());
    } catch (IOException neverStarted) {
      return Optional.empty();
    }
  }

  private static Optional<Candidate> candidate(Path directory, MachineIdentity machine) {
    try {
      Optional<MachineFile> recorded = MachineFile.read(directory);
      if (recorded
          .filter(file -> !file.namedAfterHost() || file.machine().differsFrom(machine))
          .isPresent()) {
        return Optional.empty();
      }
      return DataDirectory.identityOf(directory)
          .filter(identity ->
              identity.location().map(DataDirectory.locationOf(directory)::equals).orElse(true))
          .map(identity -> new Candidate(directory, identity, recorded.isPresent()));
    } catch (StoreException unreadable) {
      return Optional.empty();
    }
  }

  /** {@code mosixd} leaves this file, and remembers the names of its nodes itself. */
  private static boolean wasStartedByName(Candidate candidate) {
    return Files.exists(
        candidate.directory().resolveSibling(candidate.identity().name() + ".started"));
  }

  private static boolean isInUse(Path directory) {
    try {
      DirectoryLock.acquire(directory).close();
      return false;
    } catch (StoreException e) {
      return e.kind() == StoreException.Kind.IN_USE;
    } catch (IOException e) {
      return false;
    }
  }
}
