package dev.mosey.node.admission;

import com.sun.security.auth.module.UnixSystem;
import dev.mosey.node.user.Account;
import dev.mosey.node.user.UserPath;
import dev.mosey.node.user.Users;
import dev.mosey.policy.script.JobScan;
import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Kind;
import dev.mosey.protocol.option.TimeFactor;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.jspecify.annotations.NullUnmarked;

/** Warns at submission if a job seems to need its user's ssh keys, groups or write access. */
@NullUnmarked
final class IdentityCheck {
  /** A path on a stalled mount does not delay the submission further. */
  private static final long TIMEOUT_SECONDS = TimeFactor.scale(3);

  private static final int ENTRIES_MAX = 100;
  private static final int WORDS_MAX = 300;
  private static final int SETGID = 02000;

  /** Splits options from their values, and inline code of other languages into words. */
  private static final Pattern SEPARATORS = Pattern.compile("[\\s=;,()'\"]+");

  private final SubmitDirectoryCheck directories;

  private final Executor blockingExecutor;
  private final UnixSystem daemon = new UnixSystem();

  IdentityCheck(SubmitDirectoryCheck directories, Executor blockingExecutor) {
    this.directories = directories;

    this.blockingExecutor = blockingExecutor;
  }

  /** Returns the warning, or null; blocks. */
  String warning(SubmitRequest request, JobSpec spec, JobScan scan) {
    if (spec.kind() != Kind.COMMAND || (spec.exports() == null && !hasOneGroupAtHome(spec))) {
      return null;
    }
    return CompletableFuture.supplyAsync(() -> check(request, spec, scan), blockingExecutor)
        .completeOnTimeout(null, TIMEOUT_SECONDS, TimeUnit.SECONDS)
        .join();
  }

  private boolean hasOneGroupAtHome(JobSpec spec) {
    return spec.movesAsItIs()
        || (spec.options().snapshot() != null && directories.users() == Users.SINGLE_USER);
  }

  private String check(SubmitRequest request, JobSpec spec, JobScan scan) {
    try {

      List<String> warnings = new ArrayList<>();
      Optional<String> login = scan.sshCommand();
      if (login.isPresent() && mayMount(request, spec) && hidesSshKeys(spec)) {
        warnings.add(
            "on other nodes, %s does not have your ~/.ssh; %s, or run it after the job"
                .formatted(
                    login.get(),
                    spec.slurm() == null
                        ? "add --files ~/.ssh"
                        : "submit with MOSEY_FILES=~/.ssh"));
      }
      Path file = findFileOfOtherGroup(spec, scan.ownWords());
      if (file != null && (hasOneGroupAtHome(spec) || mayMount(request, spec))) {
        warnings.add(
            (file
                    + " may lose its group if the job replaces or copies it;"
                    + " give the target directory that group and 'chmod g+s'")
                .replaceAll("\\p{Cntrl}", "?"));
      }
      List<NodeName> readOnlyHosts = directories.hostsThatCannotWrite(spec);
      if (!readOnlyHosts.isEmpty()) {
        warnings.add(
            "on %s, the job runs under an account that cannot write in its directory; %s"
                .formatted(
                    readOnlyHosts.getFirst() + (readOnlyHosts.size() > 1 ? " and others" : ""),
                    spec.slurm() == null ? "add --files ." : "submit with MOSEY_FILES=$PWD"));
      }
      return warnings.isEmpty() ? null : String.join("; ", warnings);
    } catch (IOException | InvalidPathException unusable) {
      return null; // The job reports an unknown user or an invalid path when it starts.
    }
  }

  private boolean mayMount(SubmitRequest request, JobSpec spec) {
    List<NodeName> hosts = directories.hostsThatNeedExports(request, spec);
    return spec.exports() != null
        && !hosts.isEmpty()
        && !directories.isShared(spec.user(), spec.cwd(), hosts);
  }

  private boolean hidesSshKeys(JobSpec spec) throws IOException {
    String keys = spec.exports().home() + "/.ssh";
    return directories.hiddenPaths(spec).contains(keys)
        && directories.users().hasDirectory(spec.user(), Path.of(keys));
  }

  /** Returns a named file, or an entry of a named directory, with a supplementary group. */
  private Path findFileOfOtherGroup(JobSpec spec, List<String> words) throws IOException {
    Set<Integer> groups = supplementaryGroups(directories.users().account(spec.user()));
    if (groups.isEmpty() || spec.staging() != null) {
      return null;
    }
    return directories
        .users()
        .callAs(
            spec.user(),
            () ->
                words.stream()
                    .flatMap(word -> Stream.concat(Stream.of(word), SEPARATORS.splitAsStream(word)))
                    .filter(word -> !word.startsWith("-") && word.indexOf(0) < 0)
                    .filter(word -> !word.isEmpty() && !word.equals(spec.command().getFirst()))
                    .distinct()
                    .limit(WORDS_MAX)
                    .flatMap(
                        word -> withEntries(Path.of(spec.cwd()).resolve(word).normalize()).stream())
                    .filter(file -> wouldLoseGroup(file, groups))
                    .findFirst()
                    .orElse(null));
  }

  private Set<Integer> supplementaryGroups(Account account) {
    Set<Integer> groups = new HashSet<>();
    if (account != null) {
      groups.addAll(account.groups());
    } else if (daemon.getGroups() != null) {
      LongStream.of(daemon.getGroups()).forEach(group -> groups.add((int) group));
    }
    groups.remove(account != null ? account.gid() : (int) daemon.getGid());
    return groups;
  }

  private static List<Path> withEntries(Path path) {
    // Opening a named pipe as a directory would wait for a writer.
    if (!Files.isDirectory(UserPath.of(path))) {
      return List.of(path);
    }
    try (Stream<Path> entries = Files.list(UserPath.of(path))) {
      return entries.limit(ENTRIES_MAX).toList();
    } catch (IOException | UncheckedIOException unreadable) {
      return List.of();
    }
  }

  /** A new file in a setgid directory gets that directory's group without the task naming it. */
  private static boolean wouldLoseGroup(Path path, Set<Integer> groups) {
    try {
      Path file = UserPath.of(path);
      if (!Files.isRegularFile(file)) {
        return false;
      }
      int group = (int) Files.getAttribute(file, "unix:gid");
      Map<String, Object> parent = Files.readAttributes(file.getParent(), "unix:gid,mode");
      return groups.contains(group)
          && (((int) parent.get("mode") & SETGID) == 0 || (int) parent.get("gid") != group);
    } catch (IOException unreadable) {
      return false;
    }
  }
}
