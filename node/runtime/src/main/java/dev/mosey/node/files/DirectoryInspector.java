package dev.mosey.node.files;

import dev.mosey.linux.FileSystemKind;
import dev.mosey.linux.MountTable;
import dev.mosey.node.user.UserPath;
import dev.mosey.node.user.Users;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.protocol.job.DirectoryId;
import dev.mosey.protocol.job.DirectoryMarker;
import dev.mosey.protocol.job.DirectoryOrigin.Verdict;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.function.Function;
import java.util.function.LongSupplier;

/**
 * Compares a directory of this node with the evidence that another node sends, and caches the
 * verdicts. All methods access the disk with the permissions of the job's user, and may block.
 */
public final class DirectoryInspector {
  private static final Duration VERDICT_LIFETIME = Duration.ofMinutes(10);

  private static final int OWNER_WRITE = 0200;
  private static final int GROUP_WRITE = 0020;

  /**
   * One node's description of a directory, which another node compares with its own directory.
   *
   * @param user the user whose permissions apply
   * @param path the directory
   * @param id the {@link DirectoryId} on the sender
   * @param marker the name of a marker that exists in the directory during the comparison, or null
   * @param stamp replaces the marker in a read-only directory; otherwise null
   */
  public record Evidence(String user, String path, String id, String marker, Stamp stamp) {
    static Evidence idOnly(String user, String path, String id) {
      return new Evidence(user, path, id, null, null);
    }
  }

  /**
   * Attributes that an NFS server and all of its clients report alike.
   *
   * @param inodeAndChangeTime the inode number and the exact time of the last change
   * @param isOnNetwork whether the directory is on a network file system. Two local disks that were
   *     cloned from one image have equal attributes too.
   */
  public record Stamp(String inodeAndChangeTime, boolean isOnNetwork) {
    boolean matches(Stamp other) {
      return inodeAndChangeTime.equals(other.inodeAndChangeTime)
          && (isOnNetwork || other.isOnNetwork);
    }
  }

  /**
   * The outcome of a comparison.
   *
   * @param verdict {@code UNKNOWN} if the evidence was not sufficient
   * @param id the directory's {@link DirectoryId} on the node that compared, or null
   * @param ability whether that node can mount the files of other nodes; null if not reported
   * @param readOnly true if that node reports that the job's account cannot write there
   */
  public record Finding(
      Verdict verdict, String id, ExportRules.MountCapability ability, boolean readOnly) {
    /** Creates a finding without mount capability information. */
    public Finding(Verdict verdict, String id) {
      this(verdict, id, /* ability= */ null, /* readOnly= */ false);
    }
  }

  /** Both ids are part of the key, so a verdict does not outlive a mount on either side. */
  private record IdPair(String remoteId, String localId) {}

  private final Users users;
  private final Function<Path, String> ids;
  private final ExpiringCache<IdPair, Verdict> verdicts;

  /** Creates the inspector of a node. The clock is monotonic and counts milliseconds. */
  public DirectoryInspector(Users users, LongSupplier clock) {
    this(users, DirectoryId::of, clock);
  }

  DirectoryInspector(Users users, Function<Path, String> ids, LongSupplier clock) {
    this.users = users;
    this.ids = ids;
    this.verdicts = new ExpiringCache<>(VERDICT_LIFETIME, clock);
  }

  /** Returns the directory's id on this node, or null if the user cannot reach it. */
  public String idOf(String user, String path) throws IOException {
    return users.callAs(user, () -> ids.apply(UserPath.of(path)));
  }

  /** True if all jobs run under the daemon's account, and that cannot write in the directory. */
  boolean isReadOnlyForJobs(String path) {
    return users == Users.SINGLE_USER && !Files.isWritable(Path.of(path));
  }

  /**
   * True if this node runs jobs under an account that cannot write in a directory where the
   * submitter probably can, as its owner or through its group.
   */
  boolean wouldLoseWriteAccess(String path, long submitterUid) throws IOException {
    if (!isReadOnlyForJobs(path)) {
      return false;
    }
    Map<String, Object> status = Files.readAttributes(Path.of(path), "unix:uid,mode");
    boolean isOwner = Integer.toUnsignedLong((int) status.get("uid")) == submitterUid;
    return ((int) status.get("mode") & (isOwner ? OWNER_WRITE : GROUP_WRITE)) != 0;
  }

  /** Compares this node's directory with the evidence. */
  public Finding compare(Evidence evidence) throws IOException {
    String localId = idOf(evidence.user(), evidence.path());
    if (localId == null) {
      return new Finding(Verdict.MISSING, /* id= */ null);
    }
    if (localId.equals(evidence.id())) {
      return new Finding(Verdict.SAME, localId);
    }
    IdPair pair = new IdPair(evidence.id(), localId);
    if (evidence.marker() == null && evidence.stamp() == null) {
      Verdict cachedVerdict = verdicts.get(pair);
      return new Finding(cachedVerdict == null ? Verdict.UNKNOWN : cachedVerdict, localId);
    }
    Verdict verdict = users.callAs(evidence.user(), () -> examine(evidence));
    verdicts.put(pair, verdict);
    return new Finding(verdict, localId);
  }

  /** Caches a finding about this node under an additional id of the remote directory. */
  void cacheFinding(String remoteId, Finding finding) {
    if (finding.id() != null && finding.verdict() != Verdict.UNKNOWN) {
      verdicts.put(new IdPair(remoteId, finding.id()), finding.verdict());
    }
  }

  /** Creates a marker if possible. The caller must pass the result to {@link #deleteMarker}. */
  Evidence createEvidence(String user, String path, String id) throws IOException {
    return users.callAs(
        user,
        () -> {
          String marker = DirectoryMarker.create(UserPath.of(path));
          return new Evidence(
              user, path, id, marker, marker == null ? stamp(UserPath.of(path)) : null);
        });
  }

  void deleteMarker(Evidence evidence) throws IOException {
    if (evidence.marker() != null) {
      users.runAs(
          evidence.user(),
          () -> DirectoryMarker.delete(UserPath.of(evidence.path()), evidence.marker()));
    }
  }

  private static Verdict examine(Evidence evidence) throws IOException {
    Path directory = UserPath.of(evidence.path());
    if (evidence.marker() != null) {
      return DirectoryMarker.exists(directory, evidence.marker())
          ? Verdict.SAME
          : Verdict.DIFFERENT;
    }
    return evidence.stamp().matches(stamp(directory)) ? Verdict.SAME : Verdict.READ_ONLY;
  }

  private static Stamp stamp(Path directory) throws IOException {
    // Opening the directory makes an NFS client refresh its cached attributes.
    Map<String, Object> attributes;
    try (DirectoryStream<Path> _ = Files.newDirectoryStream(directory)) {
      attributes = Files.readAttributes(directory, "unix:ino,ctime");
    }
    return new Stamp(attributes.get("ino") + " " + attributes.get("ctime"), isOnNetwork(directory));
  }

  private static boolean isOnNetwork(Path directory) throws IOException {
    return FileSystemKind.of(MountTable.typeOf(directory)).mayBeShared();
  }
}
