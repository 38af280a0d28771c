package dev.mosey.protocol.option;

import java.util.ArrayList;
import java.util.List;

/**
 * Options or subcommands that help lists under one heading.
 *
 * @param <T> the type of the members
 * @param title the heading
 * @param members in display order
 */
public record Group<T>(String title, List<T> members) {
  /** Copies the members. */
  public Group {
    members = List.copyOf(members);
  }

  /** Returns the items of {@code items} that belong to none of the groups. */
  public static <T> List<T> ungrouped(List<T> items, List<Group<T>> groups) {
    List<T> rest = new ArrayList<>(items);
    groups.forEach(group -> rest.removeAll(group.members()));
    return rest;
  }
}
