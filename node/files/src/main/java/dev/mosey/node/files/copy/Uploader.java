package dev.mosey.node.files.copy;

import dev.mosey.node.files.wire.FileNames;
import dev.mosey.policy.files.Need;
import dev.mosey.policy.text.Sizes;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/** Sends files from the user's machine to a {@link HomeSide}. */
final class Uploader {
  private final Session session;
  private final DataInputStream in;
  private final DataOutputStream out;

  Uploader(Session session) {
    this.session = session;
    in = session.in();
    out = session.out();
  }

  void upload(CopyRequest.Upload upload) throws IOException {
    OriginScan scan = scan(upload, out);
    scan.finish().write(out);
    if (upload.extent() != CopyRequest.Extent.RELEASED) {
      upload.scope().write(out);
    }
    out.flush();
    // The home is busy with the list meanwhile.
    String copied = describeFiles(scan);
    String summary =
        "copied %s to %s; %s had to be sent%s"
            .formatted(
                copied,
                session.home(),
                Sizes.describe(sendContent()),
                Remark.nameFirst(scan.excludedByUser()).map("; left out "::concat).orElse(""));
    session.report(
        CopyEvent.Kind.STORED, FileNames.text(Wire.readText(in)), in.readBoolean(), summary);
    Remark.nameFirst(scan.unreadable())
        .map("warning: did not copy %s, because you have no read permission"::formatted)
        .ifPresent(warning -> session.report(CopyEvent.Kind.NOTE, warning));
    Wire.readTexts(in).forEach(note -> session.report(CopyEvent.Kind.NOTE, FileNames.text(note)));
  }

  private static String describeFiles(OriginScan scan) {
    LongSummaryStatistics sizes =
        scan.entries().stream()
            .filter(entry -> entry.is(Entry.Type.FILE))
            .mapToLong(Entry::size)
            .summaryStatistics();
    return "%,d %s (%s)"
        .formatted(
            sizes.getCount(),
            sizes.getCount() == 1 ? "file" : "files",
            Sizes.describe(sizes.getSum()));
  }

  private OriginScan scan(CopyRequest.Upload upload, DataOutputStream entries) throws IOException {
    Selection selection = upload.selection();
    OriginScan scan =
        new OriginScan(selection, upload.extent() != CopyRequest.Extent.RELEASED, entries);
    if (upload.extent() == CopyRequest.Extent.PREFETCH) {
      prefetch(new Prefetch(scan, selection.exported(), /* isEnabled= */ true), upload.needs());
    }
    return scan;
  }

  private void prefetch(Prefetch prefetch, List<Need> needs) throws IOException {
    prefetch.run(needs);
    session.events().accept(CopyEvent.ofRaw(CopyEvent.Kind.ACCEPTED, prefetch.hiddenPaths()));
  }

  /** Returns the number of bytes that the home has asked for. */
  private long sendContent() throws IOException {
    out.flush();
    Wire.requireSuccess(in);
    ContentSender sender = new ContentSender(new Tree(Path.of("/")), out, _ -> true);
    sender.serve(in, session::progress);
    Wire.requireSuccess(in);
    if (!sender.failures().isEmpty()) {
      throw new CopyException(
          "cannot read " + sender.failures().getFirst().text(),
          "leave the file out with --no-copy");
    }
    return sender.sentBytes();
  }

  /** The home chooses the paths, but only within this machine's limits. */
  void supply(Selection limits) throws IOException {
    Wire.requireSuccess(in);
    List<Need> needs = CopyRequest.readNeeds(in);
    Selection selection = limits.within(Wire.readTexts(in), Wire.readTexts(in), Wire.readTexts(in));
    boolean prefetches = in.readBoolean();
    OriginScan scan = new OriginScan(selection, /* canFetch= */ true, out);
    prefetch(new Prefetch(scan, selection.exported(), prefetches), needs);
    scan.finish().write(out);
    sendContent();
    session
        .events()
        .accept(
            CopyEvent.ofRaw(CopyEvent.Kind.SUPPLIED, needs.stream().map(Need::encode).toList()));
  }

  /** Reports the size of each outermost tree, and of the entries of one of them. */
  void preview(CopyRequest.Upload upload, String directory) throws IOException {
    OriginScan scan = scan(upload, new DataOutputStream(OutputStream.nullOutputStream()));
    CopyView view = scan.finish();
    Set<String> trees = new HashSet<>(view.roots());
    trees.addAll(view.fetched());
    Map<String, LongSummaryStatistics> sizes = new TreeMap<>();
    for (Entry entry : scan.entries()) {
      String group = null;
      for (String at = entry.path(); !at.isEmpty(); at = Tree.parentOf(at)) {
        if (Tree.parentOf(at).equals(directory)) {
          group = at;
          break;
        }
        group = trees.contains(at) ? at : group;
      }
      if (group != null && !entry.is(Entry.Type.DIRECTORY)) {
        sizes.computeIfAbsent(group, _ -> new LongSummaryStatistics()).accept(entry.size());
      }
    }
    sizes.forEach((path, size) ->
        session.report(
            CopyEvent.Kind.ITEM, FileNames.displayName(path), size.getSum(), size.getCount()));
  }
}
