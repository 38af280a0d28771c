package dev.mosey.policy.place;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.eligibility.Eligibility;
import dev.mosey.policy.home.JobFixtures;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.NodeShare;
import dev.mosey.protocol.job.Resources;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class NodeSetsTest {
  private static OfferedCapacity host(int index, int cores) {
    Resources free = Resources.of(cores, 100);
    return new OfferedCapacity(
        new NodeState(
            new HostId(NodeName.of("n" + index), 1), 0, 1, cores, cores, 0, free, 0, 0, true, 0, 0),
        cores,
        free,
        0);
  }

  @ParameterizedTest
  @CsvSource({
    "4 4 4, 2, 5, 9, , n0:3 n1:2",
    "1 8, 2, 6, 9, , n0:1 n1:5",
    "2 1 8, 2, 10, 9, , n0:2 n2:8",
    "8 1 8, 2, 4, 2, , n0:2 n2:2",
    "4 4 1, 2, 5, 9, n2, n0:4 n2:1",
    "4 4 1, 2, 6, 9, n2, ''",
    "4 4 4, 2, 9, 9, , ''",
    "8, 2, 2, 9, , ''"
  })
  void dividesRanksAmongUnequalNodes(
      String cores, String nodes, int ranks, String perNode, String required, String expected) {
    Map<String, String> options =
        new HashMap<>(
            Map.of(
                "nodes",
                nodes,
                "ranks",
                "" + ranks,
                "ranks_per_node",
                perNode,
                "divided",
                "cores"));
    options.compute("required_nodes", (_, _) -> required);
    JobSpec spec =
        JobFixtures.job().spec().toBuilder()
            .resources(Resources.of(ranks, 200))
            .options(new JobOptions(options))
            .build();
    List<OfferedCapacity> hosts = new ArrayList<>();
    Stream.of(cores.split(" "))
        .forEach(count -> hosts.add(host(hosts.size(), Integer.parseInt(count))));
    NodeSets sets = new NodeSets(spec);

    List<NodeShare> shares = sets.onFreeHosts(null, Eligibility.ANY_NODE, hosts);

    assertThat(
            shares.stream()
                .map(share -> share.host().node() + ":" + share.ranks())
                .collect(Collectors.joining(" ")))
        .isEqualTo(expected);
    assertThat(shares)
        .allMatch(share -> share.resources().equals(Resources.of(share.ranks(), 100)));
    assertThat(sets.findShortage(hosts.stream().map(OfferedCapacity::state).toList()).isPresent())
        .isEqualTo(shares.isEmpty());
  }
}
