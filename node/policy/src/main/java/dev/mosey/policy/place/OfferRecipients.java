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
 * Whom a host tells of its room: its own home always; the homes whose turn it is; and, so that a
 * start on an idle cluster needs no round trip, some homes where nothing waits. All others ask.
 */
public final class OfferRecipients {
  private OfferRecipients() {}

  /**
   * What to tell which home. From those who are invited no more their share is taken back.
   *
   * @param self this node
   * @param division of its room
   * @param others the other members that answer and are let in
   * @param before who was invited last; kept where it makes no difference
   * @param most how many other homes to invite at most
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
