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
    Map<String, String> all = new java.util.HashMap<>(Map.of("cluster.bio", "bio01..bio38, gpu"));
    for (int i = 0; i < settings.length; i += 2) {
      all.put(settings[i], settings[i + 1]);
    }
    return Partners.of(all);
  }

  @Test
  void nodesThatNoClusterNamesAreTheMainOne() {
    Partners partners = partners();
    assertThat(partners.cluster(LAB)).isEqualTo("main");
    assertThat(partners.cluster(BIO)).isEqualTo("bio");
    assertThat(partners.cluster(NodeName.of("gpu"))).isEqualTo("bio");
    assertThat(partners.cluster(NodeName.of("gpu1"))).isEqualTo("main");
    assertThat(partners.cluster(NodeName.of("bio7")))
        .as("without the leading zero")
        .isEqualTo("main");
    assertThat(partners.cluster(NodeName.of("bio39"))).isEqualTo("main");
    assertThat(partners.nodes("bio")).isEqualTo("bio01..bio38,gpu");
  }

  @Test
  void clustersThatHaveSaidNothingAreOne() {
    assertThat(partners().allow(LAB, BIO)).isTrue();
    assertThat(partners().precedence(LAB, BIO)).isZero();
    assertThat(Partners.NONE.allow(LAB, BIO)).isTrue();
  }

  @Test
  void bothMustAllowIt() {
    Partners shy = partners("partner.main.bio", "45 no-go come");
    assertThat(shy.allow(LAB, BIO)).isFalse();
    assertThat(shy.allow(BIO, LAB)).isTrue();
    assertThat(shy.refusal(LAB, BIO))
        .isEqualTo("jobs of cluster main may not run in cluster bio (see 'setcl')");
    Partners closed = partners("partner.bio.main", "45 go no-come");
    assertThat(closed.refusal(LAB, BIO))
        .isEqualTo("cluster bio does not accept jobs from cluster main (see 'setcl')");
    assertThat(closed.allow(BIO, LAB)).isTrue();
  }

  @Test
  void theHostsClusterSaysHowGoodAGuestIs() {
    Partners partners = partners("partner.main.bio", "45 go come");
    assertThat(partners.precedence(BIO, LAB)).isEqualTo(45);
    assertThat(partners.precedence(LAB, BIO)).isZero();
    assertThat(partners.precedence(LAB, LAB)).isZero();
  }

  @Test
  void whatIsWrongIsSaidInOneLine() {
    Map<String, String> wrong =
        Map.of(
            "cluster.main", "a",
            "cluster.Bio", "a",
            "cluster.x", "a..b",
            "cluster.y", "a3..a1",
            "partner.x.x", "5 go come",
            "partner.x", "5 go come",
            "partner.x.y", "0 go come",
            "partner.x.z", "5 come go");
    wrong.forEach(
        (key, value) -> {
          assertThatThrownBy(() -> Partners.normalise(key, value))
              .as(key)
              .isInstanceOf(IllegalArgumentException.class)
              .hasMessageNotContaining("\n");
          assertThat(Tunes.DEFAULTS.refusals(Map.of(key, value))).containsOnlyKeys(key);
        });
  }

  @Test
  void aNodeIsInOneClusterOnly() {
    Tunes bio = Tunes.DEFAULTS.with(Map.of("cluster.bio", "n1..n9"), null);
    assertThat(bio.refusals(Map.of("cluster.chem", "n9..n12")))
        .containsEntry("cluster.chem", "node n9 cannot be in two clusters: bio and chem");
    assertThat(bio.refusals(Map.of("cluster.chem", "n10..n12"))).isEmpty();
    assertThat(bio.refusals(Map.of("cluster.chem", "n4"))).isNotEmpty();
  }

  @Test
  void whatIsTakenBackIsGone() {
    Tunes set =
        Tunes.DEFAULTS.with(
            Map.of("cluster.bio", "n1..n9", "partner.main.bio", "45 go no-come"), null);
    assertThat(set.partners().rule("main", "bio")).isEqualTo(new Partners.Rule(45, true, false));
    assertThat(set.changesSince(Tunes.DEFAULTS))
        .contains("partner.main.bio nothing -> 45 go no-come");
    Tunes gone = set.with(Map.of("cluster.bio", "", "partner.main.bio", ""), null);
    assertThat(gone.set().values()).isEmpty();
    assertThat(gone.partners().none()).isTrue();
  }

  @Property(seed = "1")
  void aRangeHoldsJustItsNumbers(
      @ForAll @IntRange(min = 0, max = 150) int from,
      @ForAll @IntRange(min = 0, max = 150) int more,
      @ForAll @IntRange(min = 0, max = 400) int number) {
    Partners partners = Partners.of(Map.of("cluster.x", "n" + from + "..n" + (from + more)));
    boolean within = number >= from && number <= from + more;
    assertThat(partners.cluster(NodeName.of("n" + number))).isEqualTo(within ? "x" : "main");
  }

  @Property(seed = "1")
  void rangesOverlapWhereANodeIsInBoth(
      @ForAll @IntRange(min = 0, max = 60) int a,
      @ForAll @IntRange(min = 0, max = 60) int b,
      @ForAll @IntRange(min = 0, max = 60) int c,
      @ForAll @IntRange(min = 0, max = 60) int d) {
    int oneFrom = Math.min(a, b);
    int oneTo = Math.max(a, b);
    int otherFrom = Math.min(c, d);
    int otherTo = Math.max(c, d);
    Partners partners =
        Partners.of(
            Map.of(
                "cluster.x", "n" + oneFrom + "..n" + oneTo,
                "cluster.y", "n" + otherFrom + "..n" + otherTo));
    boolean both = Math.max(oneFrom, otherFrom) <= Math.min(oneTo, otherTo);
    assertThat(partners.overlap() != null).isEqualTo(both);
  }
}
