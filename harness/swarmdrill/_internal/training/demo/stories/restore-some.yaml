story:
  en: >-
    Every manager has a backup, and the swarm changes after it was taken. You restore most of the managers but miss one
    or more, which keep the newest state. Then all of them start together. The result is not the same in every run.
  ja: >-
    すべてのマネージャにバックアップがあり、その後にSwarmが変更されます。過半数のマネージャをリストアしますが、残りは漏れて最新の状態のままです。そして全台を同時に起動します。結果は実行のたびに同じとは限りません。
questions:
  - before: "^16 "
    ask:
      en: Once there is a leader and every node is ready, what will the managers have on their disks?
      ja: リーダーが決まり全ノードがReadyになったとき、各マネージャのディスクには何があるでしょうか。
    choices:
      - {en: The same log everywhere., ja: どのマネージャにも同じログがある。, if: held}
      - {en: "Different logs, and no error to show it.", ja: ログは食い違うが、エラーは出ない。, if: refuted}
      - {en: "Different logs, and every command reports a conflict.", ja: ログが食い違い、どのコマンドも競合を報告する。}
    verdict: all managers hold the same log
    why:
      en: >-
        It depends on who stands for election first. A manager with the newest state brings the others up to date. A
        restored one wins with the votes of the other restored managers, and the rest silently keep a different log.
      ja: 誰が最初に立候補するかで決まります。最新の状態を持つマネージャなら、他を最新にします。リストアしたマネージャなら、同じくリストアしたマネージャの票で勝ち、残りは何も言わずに別のログを持ち続けます。
lesson:
  en: >-
    If you restore most managers but not all, an election decides which state wins, and their logs can silently
    differ. Restore every manager before you start any.
  ja: >-
    過半数のマネージャだけをリストアすると、どの状態が残るかは選挙で決まり、気付かないうちにログが食い違うこともあります。全マネージャをリストアしてから起動してください。
