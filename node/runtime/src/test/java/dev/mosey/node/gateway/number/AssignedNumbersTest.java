package dev.mosey.node.gateway.number;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.node.cluster.ClusterLifecycle;
import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.cluster.Transport;
import dev.mosey.node.home.history.NumberedJob;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.query.JobNumbers;
import dev.mosey.node.query.PeerGateways;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Call;
import dev.mosey.protocol.wire.CallAnswer;
import dev.mosey.protocol.wire.Hello;
import dev.mosey.protocol.wire.WireMessage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** All nodes draw the same random numbers, so their first choices of a range always collide. */
class AssignedNumbersTest {
  @TempDir Path directory;
  private final Map<NodeName, TestNode> nodes = new HashMap<>();
  private final Set<NodeName> isolated = new HashSet<>();
  private Set<String> capabilities = ClusterLifecycle.CAPABILITIES;
  private TestNode alpha;
  private TestNode beta;
  private TestNode gamma;

  private final class TestNode implements Transport {
    final NodeName name;
    final Api api = new Api();
    final NavigableMap<Integer, NumberedJob> jobs = new TreeMap<>();
    final PeerGateways peers = new PeerGateways(this, Duration.ofMinutes(1));
    final ClusterQueries cluster;
    final NumberAllocator allocator;
    final JobNumbers numbers;

    TestNode(String text) {
      name = NodeName.of(text);
      nodes.put(name, this);
      cluster = new ClusterQueries(name, this::membership, peers, null);
      allocator =
          new NumberAllocator(
              cluster, this::jobAtOrBelow, directory.resolve(text), new Random(1), Runnable::run);
      NumberDirectory assigned =
          new NumberDirectory(
              cluster,
              allocator,
              this::jobAtOrBelow,
              (home, number) -> CompletableFuture.completedFuture(List.of()));
      assigned.register(api);
      numbers = new JobNumbers(cluster::nodeNames, null, assigned);
    }

    MembershipView membership() {
      Hello hello =
          new Hello(
              null, 1, capabilities, "", true, Set.of(), "", "", 0, null, null, false, 0, null);
      Map<NodeName, MembershipView.Node> members = new HashMap<>();
      for (NodeName other : nodes.keySet()) {
        boolean isReachable =
            other.equals(name) || !(isolated.contains(name) || isolated.contains(other));
        members.put(
            other,
            new MembershipView.Node(other, "", true, isReachable, 0, hello, true, Resources.NONE));
      }
      return new MembershipView(name, true, members);
    }

    CompletableFuture<Optional<NumberedJob>> jobAtOrBelow(int number) {
      return CompletableFuture.completedFuture(
          Optional.ofNullable(jobs.floorEntry(number)).map(Map.Entry::getValue));
    }

    int submit(String indices) {
      ArraySpec array = ArraySpec.parse(indices);
      int number = allocator.allocate(array.size() + 1).join().orElseThrow();
      jobs.put(number, new NumberedJob(new JobId(name, jobs.size() + 1), number, array));
      return number;
    }

    String resolve(long number) {
      return numbers.resolve(ApiRequest.get("/jobs/" + number)).join().path().getLast();
    }

    Page<JobView> list(String ids) {
      return numbers
          .resolve(ApiRequest.get("/jobs?ids=" + ids))
          .thenCompose(request ->
              cluster.findByIds(request, id -> CompletableFuture.completedFuture(Optional.empty())))
          .join();
    }

    @Override
    public HostId self() {
      return new HostId(name, 1);
    }

    @Override
    public void send(NodeName recipient, WireMessage message) {
      Call call = (Call) message;
      ApiResponse response =
          nodes
              .get(recipient)
              .api
              .handle(
                  ApiRequest.parse(
                      call.method(), call.path(), call.user(), call.key(), call.body()))
              .join();
      peers.onReply(new CallAnswer(call.call(), response.status(), response.body()));
    }
  }

  @BeforeEach
  void start() {
    alpha = new TestNode("alpha");
    beta = new TestNode("beta");
    gamma = new TestNode("gamma");
  }

  @Test
  void numbersOfJobsAndTasksResolveOnEveryNode() {
    int sparse = alpha.submit("5,999999999");
    int other = beta.submit("1");
    int large = alpha.submit("1-1000000");
    assertThat(large).isBetween(sparse + 3, 1 << 26);
    for (TestNode node : List.of(alpha, gamma, new TestNode("delta"))) {
      assertThat(node.resolve(sparse)).isEqualTo("alpha.1");
      assertThat(node.resolve(sparse + 2L)).isEqualTo("alpha.1.999999999");
      assertThat(node.resolve(other)).isEqualTo("beta.1");
      assertThat(node.resolve(large + 1_000_000L)).isEqualTo("alpha.2.1000000");
      assertThat(node.resolve(1_804_355_691L)).isEqualTo("alpha.1");
      assertThatThrownBy(() -> node.resolve(sparse + 3L)).hasMessageContaining("no such job");
    }
  }

  @Test
  void newNodeAvoidsRangeOfUnreachableHome() {
    int number = alpha.submit("1");
    isolated.add(alpha.name);
    assertThat(new TestNode("delta").submit("1")).isNotEqualTo(number);
  }

  @Test
  void restartNeverRepeatsNumber() {
    alpha.submit("1-5000");
    int last = alpha.submit("1") + 1;
    assertThat(new TestNode("alpha").submit("1")).isBetween(last + 1, last + 1001);
  }

  @Test
  void homeWithDamagedLedgerAvoidsItsOwnJobs() throws IOException {
    int number = alpha.submit("1");
    Files.writeString(directory.resolve("alpha"), "damaged");
    TestNode restored = new TestNode("alpha");
    restored.jobs.putAll(alpha.jobs);
    assertThat(restored.submit("1")).isNotEqualTo(number);
    assertThat(restored.resolve(number)).isEqualTo("alpha.1");
  }

  @Test
  void unreachableHomeIsNotReportedAsUnknownJob() {
    int number = alpha.submit("1");
    int other = beta.submit("1");
    isolated.add(alpha.name);
    for (TestNode node : List.of(new TestNode("gamma"), new TestNode("delta"))) {
      assertThatThrownBy(() -> node.resolve(number)).hasMessageContaining("alpha is unreachable");
      assertThat(node.list(number + ".1,12345"))
          .returns(List.of("alpha"), Page::incomplete)
          .returns(List.of("no such job: 12345", "node alpha is unreachable"), Page::notes);
      assertThat(node.resolve(other)).isEqualTo("beta.1");
    }
    assertThat(gamma.list(Integer.toString(other + 2)).incomplete()).isEmpty();
  }

  @Test
  void collisionDuringPartitionIsReportedAndNotRepeated() {
    isolated.add(alpha.name);
    int number = alpha.submit("1");
    assertThat(beta.submit("1")).isEqualTo(number);
    isolated.clear();
    alpha.allocator.announce().join();
    for (TestNode node : nodes.values()) {
      assertThatThrownBy(() -> node.resolve(number)).hasMessageContaining("alpha.1 and beta.1");
    }
    assertThat(alpha.submit("1")).isNotEqualTo(beta.submit("1"));
  }

  @Test
  void assignsNoNumberWhileOlderReleaseIsMember() {
    capabilities = Set.of();
    assertThat(alpha.allocator.allocate(1).join()).isEmpty();
  }

  @Test
  void assignsNoNumberOnceAllAreUsed() {
    assertThat(alpha.allocator.allocate(900_000_000).join()).isPresent();
    assertThat(beta.allocator.allocate(100_000_000).join()).isEmpty();
    assertThat(beta.allocator.allocate(1).join()).isPresent();
  }
}
