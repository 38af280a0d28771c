package dev.mosey.policy.schedule;

import dev.mosey.policy.home.books.UserLoads;
import dev.mosey.policy.host.GuestActivity;
import dev.mosey.policy.host.GuestView;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.wire.GuestLoad;
import dev.mosey.protocol.wire.UserLoad;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.NullMarked;

/** Sums up a host's guests for the limits of their users. */
@NullMarked
public final class GuestLoads {
  private GuestLoads() {}

  /** Returns the load of each user of each other home, in a stable order. */
  public static List<GuestLoad> of(NodeName self, List<GuestView> guests) {
    Map<NodeName, Map<String, UserLoad>> loads = new TreeMap<>();
    for (GuestView guest : guests) {
      boolean isHere =
          guest.phase() != GuestActivity.ARRIVING && guest.phase() != GuestActivity.LEFT;
      if (isHere && !guest.id().home().equals(self) && guest.spec().user() != null) {
        loads
            .computeIfAbsent(guest.id().home(), _ -> new TreeMap<>())
            .merge(guest.spec().user(), UserLoads.runningLoad(guest.spec(), 1), UserLoad::plus);
      }
    }
    List<GuestLoad> all = new ArrayList<>();
    loads.forEach(
        (home, users) -> users.forEach((user, load) -> all.add(new GuestLoad(home, user, load))));
    return all;
  }
}
