package dev.mosey.policy.partner;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.id.NodeName;
import java.util.Map;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;
import org.junit.jupiter.api.Test;

class PartnersTest {
  private static final NodeName LAB = NodeName.of("lab3");
  private static final NodeName BIO = NodeName.of("bio07");

  private static Partners partners(String... settings) {
    Map<String, String> values =
        new java.util.HashMap<>(Map.of("cluster.bio", "bio01..bio38, gpu"));
    for (int i = 0; i < settings.length; i += 2) {
      values.put(settings[i], settings[i + 1]);
    }
    return Partners.of(values);
  }

  @Test
  void unassignedNodesBelongToMainCluster() {
    Partners partners = partners();
    assertThat(partners.clusterOf(LAB)).isEqualTo("main");
    assertThat(partners.clusterOf(BIO)).isEqualTo("bio");
    assertThat(partners.clusterOf(NodeName.of("gpu"))).isEqualTo("bio");
    assertThat(partners.clusterOf(NodeName.of("gpu1"))).isEqualTo("main");
    assertThat(partners.clusterOf(NodeName.of("bio7")))
        .as("without the leading zero")
        .isEqualTo("main");
    assertThat(partners.clusterOf(NodeName.of("bio39"))).isEqualTo("main");
    assertThat(partners.nodes("bio")).isEqualTo("bio01..bio38,gpu");
  }

  @Test
  void clustersWithoutRulesActAsOne() {
    assertThat(partners().isAllowed(LAB, BIO)).isTrue();
    assertThat(partners().precedence(LAB, BIO)).isZero();
    assertThat(Partners.NONE.isAllowed(LAB, BIO)).isTrue();
  }

  @Test
  void requiresConsentOfBothClusters() {
    Partners noOutgoing = partners("partner.main.bio", "45 no-go come");
    assertThat(noOutgoing.isAllowed(LAB, BIO)).isFalse();
    assertThat(noOutgoing.isAllowed(BIO, LAB)).isTrue();
    assertThat(noOutgoing.denialReason(LAB, BIO))
        .isEqualTo("jobs of cluster main may not run in cluster bio (see 'setcl')");
    Partners noIncoming = partners("partner.bio.main", "45 go no-come");
    assertThat(noIncoming.denialReason(LAB, BIO))
        .isEqualTo("cluster bio does not accept jobs from cluster main (see 'setcl')");
    assertThat(noIncoming.isAllowed(BIO, LAB)).isTrue();
  }

  @Test
  void hostClusterDeterminesGuestPrecedence() {
    Partners partners = partners("partner.main.bio", "45 go come");
    assertThat(partners.precedence(BIO, LAB)).isEqualTo(45);
    assertThat(partners.precedence(LAB, BIO)).isZero();
    assertThat(partners.precedence(LAB, LAB)).isZero();
  }

  @Test
  void rejectsInvalidSettingsWithOneLineMessage() {
    Map<String, String> invalidSettings =
        Map.of(
            "cluster.main", "a",
            "cluster.Bio", "a",
            "cluster.x", "a..b",
            "cluster.y", "a3..a1",
            "partner.x.x", "5 go come",
            "partner.x", "5 go come",
            "partner.x.y", "0 go come",
            "partner.x.z", "5 come go");
    invalidSettings.forEach((key, value) -> {
      assertThatThrownBy(() -> Partners.normalise(key, value))
          .as(key)
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageNotContaining("\n");
      assertThat(Tunes.DEFAULTS.validate(Map.of(key, value))).containsOnlyKeys(key);
    });
  }

  @Test
  void rejectsNodeInTwoClusters() {
    Tunes tunes = Tunes.DEFAULTS.with(Map.of("cluster.bio", "n1..n9"), null);
    assertThat(tunes.validate(Map.of("cluster.chem", "n9..n12")))
        .containsEntry("cluster.chem", "node n9 cannot be in two clusters: bio and chem");
    assertThat(tunes.validate(Map.of("cluster.chem", "n10..n12"))).isEmpty();
    assertThat(tunes.validate(Map.of("cluster.chem", "n4"))).isNotEmpty();
  }

  @Test
  void emptyValueRemovesSetting() {
    Tunes configured =
        Tunes.DEFAULTS.with(
            Map.of("cluster.bio", "n1..n9", "partner.main.bio", "45 go no-come"), null);
    assertThat(configured.partners().rule("main", "bio"))
        .isEqualTo(new Partners.Rule(45, true, false));
    assertThat(configured.changesSince(Tunes.DEFAULTS))
        .contains("partner.main.bio nothing -> 45 go no-come");
    Tunes cleared = configured.with(Map.of("cluster.bio", "", "partner.main.bio", ""), null);
    assertThat(cleared.tuneSet().values()).isEmpty();
    assertThat(cleared.partners().isEmpty()).isTrue();
  }

  @Property(seed = "1")
  void rangeMatchesOnlyNumbersWithinBounds(
      @ForAll @IntRange(min = 0, max = 150) int from,
      @ForAll @IntRange(min = 0, max = 150) int span,
      @ForAll @IntRange(min = 0, max = 400) int number) {
    Partners partners = Partners.of(Map.of("cluster.x", "n" + from + "..n" + (from + span)));
    boolean isInRange = number >= from && number <= from + span;
    assertThat(partners.clusterOf(NodeName.of("n" + number))).isEqualTo(isInRange ? "x" : "main");
  }

  @Property(seed = "1")
  void detectsOverlappingRanges(
      @ForAll @IntRange(min = 0, max = 60) int a,
      @ForAll @IntRange(min = 0, max = 60) int b,
      @ForAll @IntRange(min = 0, max = 60) int c,
      @ForAll @IntRange(min = 0, max = 60) int d) {
    int firstFrom = Math.min(a, b);
    int firstTo = Math.max(a, b);
    int secondFrom = Math.min(c, d);
    int secondTo = Math.max(c, d);
    Partners partners =
        Partners.of(
            Map.of(
                "cluster.x", "n" + firstFrom + "..n" + firstTo,
                "cluster.y", "n" + secondFrom + "..n" + secondTo));
    boolean hasOverlap = Math.max(firstFrom, secondFrom) <= Math.min(firstTo, secondTo);
    assertThat(partners.findOverlap() != null).isEqualTo(hasOverlap);
  }
}
