package dev.mosey.policy.place;

import dev.mosey.policy.place.HomeFairShare.Division;
import dev.mosey.policy.place.HomeFairShare.Share;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.wire.KeptRoom;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/**
 * Selects the homes that receive a host's capacity offers: the local home, the homes that are next
 * in fair-share order, and some idle homes, so that a start on an idle cluster needs no round trip.
 * Other homes must request an offer.
 */
public final class OfferRecipients {
  private OfferRecipients() {}

  /**
   * Returns the share to send to each home. Previous recipients that are dropped get an empty
   * share.
   *
   * @param self this node
   * @param division the allocation of this node's capacity
   * @param others the other members that are reachable and admitted
   * @param before the previous recipients, which are preferred among idle homes
   * @param most the maximum number of other homes to select
   */
  public static Map<NodeName, Share> choose(
      NodeName self,
      Division division,
      List<NodeName> others,
      Set<NodeName> before,
      int most,
      RandomGenerator random) {
    List<NodeName> idle = new ArrayList<>(others);
    idle.removeIf(division.claimed()::containsKey);
    Collections.shuffle(idle, random);
    idle.sort(Comparator.comparing(name -> !before.contains(name)));
    Stream<NodeName> claimants =
        division.claimed().keySet().stream().filter(name -> !name.equals(self));
    Map<NodeName, Share> shares = new LinkedHashMap<>();
    before.forEach(name -> shares.put(name, division.of(name).withdrawn()));
    Stream.concat(
            claimants.sorted(Comparator.comparing(name -> division.of(name).isEmpty())),
            idle.stream())
        .limit(most)
        .forEach(name -> shares.put(name, division.of(name)));
    shares.put(self, division.of(self));
    KeptRoom kept = division.unclaimed().kept();
    if (kept != null && others.contains(kept.job().home())) {
      shares.put(kept.job().home(), division.of(kept.job().home()));
    }
    return shares;
  }
}
