package dev.mosey.node.files.mount;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.function.IntConsumer;

/** The mount's cached entries of one directory. */
final class Listing {
  /** One entry as {@code readdir} returns it. The cookie is the position after it. */
  record Item(String name, long cookie, long inode, int type) {}

  /** A run of entries in the home's order, starting at a cookie. */
  record Page(long start, List<Item> items, boolean isLast) {
    /** Returns the index at which to continue, or -1 if the position is on another page. */
    int indexAfter(long cookie) {
      if (cookie == start) {
        return 0;
      }
      for (int i = 0; i < items.size(); i++) {
        if (items.get(i).cookie() == cookie) {
          return i + 1 < items.size() || isLast ? i + 1 : -1;
        }
      }
      return -1;
    }
  }

  final Map<String, Inode> entries = new HashMap<>();

  /** Whether a name that is not in {@link #entries} does not exist. */
  boolean isComplete;

  /** Whether names are looked up one by one, because the directory is huge or unreadable. */
  boolean isLookedUpByName;

  /** Whether the home reports changes to this directory. */
  boolean isWatched;

  long fetchedMillis;

  /** Where the part of a huge directory begins that has never been listed, or 0. */
  long unlistedCookie;

  int nameMisses;
  int dataMisses;

  /** The files that the {@link Prefetcher} has yet to consider. */
  final NavigableSet<String> unfetchedNames = new TreeSet<>();

  /** The most recently fetched page, or null. A scan in progress may keep using it. */
  Page page;

  /** Whether a new scan may use the page. */
  boolean isPageCurrent;

  /** Callbacks for the first page; null unless a request for that page is in flight. */
  List<IntConsumer> waiters;
}
