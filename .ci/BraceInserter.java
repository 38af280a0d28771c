import com.sun.source.tree.BlockTree;
import com.sun.source.tree.CompilationUnitTree;
import com.sun.source.tree.DoWhileLoopTree;
import com.sun.source.tree.EnhancedForLoopTree;
import com.sun.source.tree.ForLoopTree;
import com.sun.source.tree.IfTree;
import com.sun.source.tree.StatementTree;
import com.sun.source.tree.WhileLoopTree;
import com.sun.source.util.SourcePositions;
import com.sun.source.util.TreeScanner;
import java.util.Map;
import java.util.TreeMap;

/** Adds missing braces around the bodies of {@code if}, {@code else} and loop statements. */
final class BraceInserter extends TreeScanner<Void, Void> {
  private final CompilationUnitTree unit;
  private final SourcePositions positions;
  private final TreeMap<Long, String> bracesByOffset = new TreeMap<>();

  private BraceInserter(CompilationUnitTree unit, SourcePositions positions) {
    this.unit = unit;
    this.positions = positions;
  }

  static String insertBraces(String text, CompilationUnitTree unit, SourcePositions positions) {
    BraceInserter inserter = new BraceInserter(unit, positions);
    inserter.scan(unit, null);
    StringBuilder result = new StringBuilder(text);
    for (Map.Entry<Long, String> brace : inserter.bracesByOffset.descendingMap().entrySet()) {
      result.insert(Math.toIntExact(brace.getKey()), brace.getValue());
    }
    return result.toString();
  }

  private void enclose(StatementTree body) {
    if (body != null && !(body instanceof BlockTree)) {
      bracesByOffset.merge(positions.getStartPosition(unit, body), "{", String::concat);
      bracesByOffset.merge(positions.getEndPosition(unit, body), "}", String::concat);
    }
  }

  @Override
  public Void visitIf(IfTree tree, Void unused) {
    enclose(tree.getThenStatement());
    if (!(tree.getElseStatement() instanceof IfTree)) {
      enclose(tree.getElseStatement());
    }
    return super.visitIf(tree, unused);
  }

  @Override
  public Void visitForLoop(ForLoopTree tree, Void unused) {
    enclose(tree.getStatement());
    return super.visitForLoop(tree, unused);
  }

  @Override
  public Void visitEnhancedForLoop(EnhancedForLoopTree tree, Void unused) {
    enclose(tree.getStatement());
    return super.visitEnhancedForLoop(tree, unused);
  }

  @Override
  public Void visitWhileLoop(WhileLoopTree tree, Void unused) {
    enclose(tree.getStatement());
    return super.visitWhileLoop(tree, unused);
  }

  @Override
  public Void visitDoWhileLoop(DoWhileLoopTree tree, Void unused) {
    enclose(tree.getStatement());
    return super.visitDoWhileLoop(tree, unused);
  }
}
