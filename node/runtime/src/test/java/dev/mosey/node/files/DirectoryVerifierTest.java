package dev.mosey.node.files;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.files.DirectoryInspector.Evidence;
import dev.mosey.node.files.DirectoryInspector.Finding;
import dev.mosey.node.files.DirectoryInspector.Stamp;
import dev.mosey.node.user.Users;
import dev.mosey.policy.files.DirectoryRules;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.DirectoryId;
import dev.mosey.protocol.job.DirectoryOrigin;
import dev.mosey.protocol.job.DirectoryOrigin.Verdict;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests shared-directory detection between two nodes with different boot ids, as on a real network
 * file system.
 */
class DirectoryVerifierTest {
  private static final NodeName ALPHA = NodeName.of("alpha");
  private static final NodeName BETA = NodeName.of("beta");

  @TempDir Path alphaDirectory;
  @TempDir Path unrelated;

  private final AtomicLong clock = new AtomicLong();
  private final AtomicInteger markers = new AtomicInteger();
  private final DirectoryVerifier alpha = verifier(ALPHA);
  private final DirectoryVerifier beta = verifier(BETA);

  /** The directory that beta sees at the path of alpha's directory. */
  private Path betaDirectory;

  private boolean isConnected = true;

  @BeforeEach
  void shareDirectory() {
    betaDirectory = alphaDirectory;
  }

  private DirectoryVerifier verifier(NodeName name) {
    DirectoryInspector inspector =
        new DirectoryInspector(
            Users.SINGLE_USER,
            path -> {
              String id = DirectoryId.of(name.equals(BETA) ? betaDirectory : path);
              return id == null ? null : name + id;
            },
            clock::get);
    return new DirectoryVerifier(name, inspector, new Network(), Runnable::run, clock::get);
  }

  private final class Network implements DirectoryPeers {
    @Override
    public CompletableFuture<Finding> compare(NodeName node, Evidence sent) {
      markers.addAndGet(sent.marker() == null ? 0 : 1);
      Evidence received =
          new Evidence(
              sent.user(), betaDirectory.toString(), sent.id(), sent.marker(), sent.stamp());
      return isConnected
          ? CompletableFuture.completedFuture(beta.compare(received))
          : unreachable();
    }

    @Override
    public CompletableFuture<Finding> requestCheck(NodeName origin, String user, String path) {
      return isConnected
          ? CompletableFuture.completedFuture(
              alpha.check(user, path, id(), List.of(BETA)).get(BETA))
          : unreachable();
    }

    private CompletableFuture<Finding> unreachable() {
      return CompletableFuture.failedFuture(new IOException("unreachable"));
    }
  }

  private String id() {
    return alpha.idOf("ann", alphaDirectory.toString());
  }

  private Verdict survey() {
    return alpha
        .survey("ann", alphaDirectory.toString(), id(), List.of(BETA))
        .join()
        .get(BETA)
        .verdict();
  }

  private Optional<String> obstacleOnBeta(List<NodeName> sharedWith) {
    byte[] json =
        ("{\"user\":\"ann\",\"cwd\":\"" + alphaDirectory + "\"}").getBytes(StandardCharsets.UTF_8);
    DirectoryOrigin origin =
        new DirectoryOrigin(ALPHA, alphaDirectory.toString(), id(), sharedWith, List.of(), null, 0);
    Verdict verdict = beta.verdict(Json.parse(json, JobSpec.class).withOrigin(origin)).join();
    return Optional.ofNullable(DirectoryRules.obstacle(verdict, origin, null));
  }

  @Test
  void verifiesSharedDirectoryOnceAndRemovesMarker() {
    assertThat(survey()).isEqualTo(Verdict.SAME);
    clock.addAndGet(60_000);
    assertThat(survey()).isEqualTo(Verdict.SAME);
    assertThat(obstacleOnBeta(List.of())).isEmpty();

    assertThat(markers).hasValue(1);
    assertThat(alphaDirectory).isEmptyDirectory();
  }

  @Test
  void distinguishesDifferentFromMissingDirectory() {
    betaDirectory = unrelated;
    assertThat(survey()).isEqualTo(Verdict.DIFFERENT);

    betaDirectory = unrelated.resolve("missing");
    clock.addAndGet(60_000);
    assertThat(survey()).isEqualTo(Verdict.MISSING);
  }

  @Test
  void hostThatMissedSurveyQueriesOrigin() {
    assertThat(obstacleOnBeta(List.of())).isEmpty();
    assertThat(markers).hasValue(1);
  }

  @Test
  void unmountInvalidatesVerification() {
    assertThat(survey()).isEqualTo(Verdict.SAME);

    betaDirectory = unrelated;

    assertThat(obstacleOnBeta(List.of(BETA)).orElseThrow()).contains("is not shared with alpha");
  }

  @Test
  void onlyVerifiedHostsRunJobWhileOriginIsUnreachable() {
    isConnected = false;

    assertThat(survey()).isEqualTo(Verdict.UNKNOWN);
    assertThat(obstacleOnBeta(List.of(BETA))).isEmpty();
    assertThat(obstacleOnBeta(List.of()).orElseThrow())
        .contains("could not check whether", "is shared with alpha");
  }

  @Test
  void attributesVerifyReadOnlyDirectoryOnlyOnNetworkFileSystem() throws IOException {
    Map<String, Object> attributesByName = Files.readAttributes(alphaDirectory, "unix:ino,ctime");
    String attributes = attributesByName.get("ino") + " " + attributesByName.get("ctime");

    assertThat(compare(new Stamp(attributes, true))).isEqualTo(Verdict.SAME);
    assertThat(compare(new Stamp(attributes, false))).isEqualTo(Verdict.READ_ONLY);
    assertThat(compare(new Stamp("1" + attributes, true))).isEqualTo(Verdict.READ_ONLY);
  }

  private Verdict compare(Stamp stamp) {
    return beta.compare(new Evidence("ann", alphaDirectory.toString(), id(), null, stamp))
        .verdict();
  }

  @Test
  void rejectsOrdinaryFileAsMarker() throws IOException {
    Files.createFile(alphaDirectory.resolve("params"));

    assertThat(
            beta.compare(new Evidence("ann", alphaDirectory.toString(), id(), "params", null))
                .verdict())
        .isEqualTo(Verdict.DIFFERENT);
  }
}
