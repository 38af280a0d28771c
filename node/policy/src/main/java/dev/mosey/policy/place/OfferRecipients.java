package dev.mosey.policy.place;

import dev.mosey.policy.place.HomeFairShare.Allocation;
import dev.mosey.policy.place.HomeFairShare.Share;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.wire.KeptRoom;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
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
   * @param allocation the allocation of this node's capacity
   * @param peers the other members that are reachable and admitted
   * @param previousRecipients the previous recipients, which are preferred among idle homes
   * @param recipientsMax the maximum number of other homes to select
   */
  public static Map<NodeName, Share> choose(
      NodeName self,
      Allocation allocation,
      List<NodeName> peers,
      Set<NodeName> previousRecipients,
      int recipientsMax,
      RandomGenerator random) {
    List<NodeName> idleHomes = new ArrayList<>(peers);
    idleHomes.removeIf(allocation.sharesByHome()::containsKey);
    Collections.shuffle(idleHomes, random);
    Set<NodeName> preferred = new HashSet<>(previousRecipients);
    Stream<NodeName> claimants =
        allocation.sharesByHome().keySet().stream().filter(name -> !name.equals(self));
    Map<NodeName, Share> shares = new LinkedHashMap<>();
    previousRecipients.forEach(name -> shares.put(name, allocation.shareOf(name).withdrawn()));
    Stream.concat(
            claimants.sorted(Comparator.comparing(name -> allocation.shareOf(name).isEmpty())),
            Stream.concat(
                idleHomes.stream().filter(preferred::contains),
                idleHomes.stream().filter(name -> !preferred.contains(name))))
        .limit(recipientsMax)
        .forEach(name -> shares.put(name, allocation.shareOf(name)));
    shares.put(self, allocation.shareOf(self));
    KeptRoom reservation = allocation.defaultShare().reservation();
    if (reservation != null && peers.contains(reservation.job().home())) {
      shares.put(reservation.job().home(), allocation.shareOf(reservation.job().home()));
    }
    return shares;
  }
}
