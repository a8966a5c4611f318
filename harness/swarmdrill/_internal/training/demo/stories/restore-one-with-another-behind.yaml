story:
  en: >-
    One manager is down for maintenance while the swarm changes, so it misses the change. Then a second manager is
    restored from a backup that lacks the change too. Only the third still has it, and that one starts last.
  ja: >-
    1台のマネージャが保守で停止している間にSwarmが変更され、そのマネージャは変更を受け取れませんでした。続いて2台目を、やはりその変更を含まないバックアップからリストアします。変更を持っているのは3台目だけで、それが最後に起動します。
questions:
  - before: ", which was restored$"
    ask:
      en: The swarm had confirmed the change. What will `docker node ls` show once all managers run, and will the change exist?
      ja: Swarmはその変更を確定済みでした。全マネージャの起動後、`docker node ls`には何が出て、変更は残っているでしょうか。
    choices:
      - {en: "All nodes are ready, and the change exists.", ja: 全ノードがReadyで、変更は残っている。}
      - {en: "All nodes are ready, but the change is lost.", ja: 全ノードがReadyだが、変更は失われている。, if: held}
      - {en: "One node is down, and the change is lost.", ja: 1台がDownで、変更は失われている。}
    verdict: the newest state is lost and replication to {ahead:,} stops, although all nodes are ready
    why:
      en: >-
        The two managers without the change form a majority and elect a leader. The third cannot replace entries that it
        has committed, so its log stops growing. The node list shows only heartbeats, and looks healthy.
      ja: 変更を持たない2台が過半数となり、リーダーを選びます。3台目はコミット済みのエントリを置き換えられないため、ログが伸びなくなります。ノード一覧はハートビートしか反映しないので、正常に見えます。
lesson:
  en: >-
    Restoring one manager can destroy confirmed changes if another manager is behind, and `docker node ls` will not
    show it. Restore every manager, or none.
  ja: >-
    別のマネージャが遅れているときに1台をリストアすると、確定済みの変更が失われることがあり、`docker node ls`では分かりません。リストアするなら全マネージャに行ってください。
